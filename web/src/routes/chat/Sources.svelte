<script lang="ts">
  // The passages that an answer cites, by their numbers in its text, and what may be out of date. Other passages that were found are shown on request.
  import { citedName } from "$lib/documents/addresses";
  import { citedNumbers, placeOf } from "$lib/documents/citations";
  import { plural } from "$lib/format";
  import type { FoundPassage } from "$lib/types";
  import StaleMark from "../documents/StaleMark.svelte";

  let { passages, answer, notices, onopen }: { passages: FoundPassage[]; answer: string; notices: string[]; onopen: (passage: FoundPassage) => void } = $props();
  let showsOthers = $state(false);
  const numbers = $derived(citedNumbers(answer));
  const numbered = $derived(passages.map((passage, index) => ({ passage, number: index + 1 })));
  const cited = $derived(numbered.filter(({ number }) => numbers.has(number)));
  const others = $derived(numbered.filter(({ number }) => !numbers.has(number)));
</script>

{#each notices as notice (notice)}<p class="bg-warn-soft border-warn/40 rounded-lg border px-3 py-2 text-xs wrap-anywhere">{notice}</p>{/each}
{#snippet list(label: string, sources: typeof numbered)}
  <div class="flex flex-wrap items-center gap-1.5 text-xs" role="group" aria-label={label}>
    {#each sources as { passage, number } (number)}
      <button type="button" class="btn btn-small h-auto min-h-7 max-w-full" onclick={() => onopen(passage)}>
        <span class="text-accent font-semibold tabular-nums">{number}</span>
        <span class="text-left whitespace-normal wrap-anywhere"><bdi>{citedName(passage)}</bdi>{#if passage.page}, <bdi>{placeOf(passage)}</bdi>{/if}</span>
        <StaleMark reason={passage.stale} />
      </button>
    {/each}
  </div>
{/snippet}
{#if cited.length > 0}{@render list("Sources", cited)}{/if}
{#if others.length > 0}
  <button type="button" class="btn btn-quiet btn-small" aria-expanded={showsOthers} onclick={() => (showsOthers = !showsOthers)}>{plural(others.length, "passage")} found but not cited</button>
  {#if showsOthers}{@render list("Passages that are not cited", others)}{/if}
{/if}
