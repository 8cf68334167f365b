<script lang="ts">
  // What a change will do, the greatest harm first. Without `items`, the node has not told.
  import { plainWarning } from "$lib/messages";
  import type { Consequence } from "$lib/types";
  import WithCode from "./WithCode.svelte";

  let { items }: { items?: Consequence[] } = $props();
</script>

{#if !items}
  <p class="bg-warn-soft border-warn/40 rounded-lg border p-3 text-sm">The consequences are unknown, because Troupe could not check them. You can still make the change.</p>
{:else if items.length > 0}
  <ul aria-label="Consequences" class="bg-warn-soft border-warn/40 list-disc space-y-1 rounded-lg border p-3 pl-7 text-sm wrap-anywhere">
    {#each items as { kind, text }, index (index)}<li class={{ "font-semibold": kind === "lockout" }}><WithCode text={plainWarning(text)} /></li>{/each}
  </ul>
{/if}
