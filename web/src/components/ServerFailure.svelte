<script lang="ts">
  // Why a server has failed, and its remedy. `server` is absent while the server is not saved.
  import type { FailureDetails } from "$lib/types";
  import RemedyControl from "./RemedyControl.svelte";
  import WithCode from "./WithCode.svelte";

  let { failure, server = "", onchanged }: { failure: FailureDetails; server?: string; onchanged?: () => void } = $props();
</script>

<div class="space-y-2">
  <p class="break-words"><WithCode text={failure.message} /></p>
  {#if failure.remedy}<RemedyControl remedy={failure.remedy} about={{ subject: server }} {onchanged} />{/if}
</div>
