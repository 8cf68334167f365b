<script lang="ts">
  // The microphone button of a node without speech models, for administrators: they can install them.
  import Mic from "@lucide/svelte/icons/mic";
  import { toasts } from "$lib/toasts.svelte";
  import Dialog from "../../components/Dialog.svelte";
  import InstallModels from "../../components/InstallModels.svelte";

  let open = $state(false);

  function installed() {
    open = false;
    toasts.ok("Voice is installed");
  }
</script>

<button type="button" class="btn btn-quiet btn-icon rounded-xl" aria-label="Set up voice" title="Set up voice" onclick={() => (open = true)}><Mic class="size-4" aria-hidden="true" /></button>
{#if open}
  <Dialog title="Set up voice" onclose={() => (open = false)}>
    <p class="mb-4 text-sm leading-relaxed">With voice, people can speak their questions and listen to the answers, in English. The models run on your nodes, so no audio leaves your machines.</p>
    <InstallModels feature="speech" primary oninstalled={installed} />
  </Dialog>
{/if}
