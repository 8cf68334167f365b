<script lang="ts">
  // In the place of data that has not arrived: its error, or else that it is loading. `what` is a noun such as "limits".
  import Loading from "./Loading.svelte";
  import Problem from "./Problem.svelte";

  let { error, what, server, again }: { error: Error | null; what?: string; server?: string; again?: () => void } = $props();
</script>

{#if error}
  <div class="p-4"><Problem {error} what={what && `The ${what} could not be loaded`} {server} {again} /></div>
{:else}
  <Loading label={what && `Loading ${what}`} />
{/if}
