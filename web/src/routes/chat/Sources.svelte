<script lang="ts">
  // The passages that an answer cites, by their numbers in its text, and what may be out of date.
  import { citedName } from "$lib/documents/addresses";
  import type { FoundPassage } from "$lib/types";
  import StaleMark from "../documents/StaleMark.svelte";

  let { passages, notices, onopen }: { passages: FoundPassage[]; notices: string[]; onopen: (passage: FoundPassage) => void } = $props();
  const SHOWN_MAX = 6;
  let all = $state(false);
</script>

{#each notices as notice (notice)}<p class="bg-warn-soft border-warn/40 rounded-lg border px-3 py-2 text-xs wrap-anywhere">{notice}</p>{/each}
{#if passages.length > 0}
  <div class="flex flex-wrap items-center gap-1.5 text-xs" role="group" aria-label="Sources">
    {#each all ? passages : passages.slice(0, SHOWN_MAX) as passage, index (index)}
      <button type="button" class="btn btn-small h-auto min-h-7 max-w-full" title={passage.text.slice(0, 300)} onclick={() => onopen(passage)}>
        <span class="text-accent font-semibold tabular-nums">{index + 1}</span>
        <span class="text-left whitespace-normal wrap-anywhere"><bdi>{citedName(passage)}</bdi>{passage.page ? `, p. ${passage.page}` : ""}</span>
        <StaleMark reason={passage.stale} />
      </button>
    {/each}
    {#if passages.length > SHOWN_MAX && !all}<button type="button" class="btn btn-quiet btn-small" onclick={() => (all = true)}>Show {passages.length - SHOWN_MAX} more</button>{/if}
  </div>
{/if}
