<script lang="ts">
  import { untrack } from "svelte";
  import { type RemedyDialog, remedyDialog } from "$lib/remedy-dialog.svelte";
  import EditServer from "./EditServer.svelte";
  import RestartServer from "./RestartServer.svelte";
  import SecretDialog from "./SecretDialog.svelte";

  let { dialog }: { dialog: RemedyDialog } = $props();

  // A request can end after its dialog has closed.
  const { remedy, server, onsaved } = untrack(() => dialog);
  const onclose = () => (remedyDialog.current = null);
</script>

{#if remedy.action === "set_secret"}
  <SecretDialog title="{remedy.label} {remedy.target}" name={remedy.target ?? undefined} {onclose} {onsaved} />
{:else if remedy.action === "edit_server"}
  <EditServer name={server} {onclose} {onsaved} />
{:else}
  <RestartServer name={server} {onclose} />
{/if}
