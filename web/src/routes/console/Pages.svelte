<script lang="ts">
  import { param, withParams } from "$lib/query";

  let { next }: { next: string | null | undefined } = $props();
</script>

{#if next || param("cursor")}
  <div class="border-line flex justify-center gap-2 border-t p-3">
    {#if param("cursor")}<a class="btn btn-small" href="#{withParams({})}">Newest</a>{/if}
    {#if next}<a class="btn btn-small" href="#{withParams({ cursor: next })}">Older</a>{/if}
  </div>
{/if}
