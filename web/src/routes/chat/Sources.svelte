<script lang="ts">
  // The passages that an answer cites, by their numbers in its text.
  import { citedName } from "$lib/documents/addresses";
  import type { FoundPassage } from "$lib/types";

  let { passages, onopen }: { passages: FoundPassage[]; onopen: (passage: FoundPassage) => void } = $props();
  const SHOWN_MAX = 6;
  let all = $state(false);
</script>

<div class="flex flex-wrap items-center gap-1.5 text-xs" role="group" aria-label="Sources">
  {#each all ? passages : passages.slice(0, SHOWN_MAX) as passage, index (index)}
    <button type="button" class="btn btn-small h-auto min-h-7 max-w-full" title={passage.text.slice(0, 300)} onclick={() => onopen(passage)}>
      <span class="text-accent font-semibold tabular-nums">{index + 1}</span>
      <span class="text-left whitespace-normal wrap-anywhere"><bdi>{citedName(passage)}</bdi>{passage.page ? `, p. ${passage.page}` : ""}</span>
    </button>
  {/each}
  {#if passages.length > SHOWN_MAX && !all}<button type="button" class="btn btn-quiet btn-small" onclick={() => (all = true)}>Show {passages.length - SHOWN_MAX} more</button>{/if}
</div>
