<script lang="ts">
  // The passages of a document. The current one is highlighted and scrolled into view.
  import { withoutHeadingMarks } from "$lib/documents/citations";
  import type { Passage } from "$lib/types";

  let { passages, current }: { passages: Passage[]; current: number | null } = $props();

  function comeIntoView(element: HTMLElement) {
    element.scrollIntoView({ block: "center" });
  }
</script>

<div class="space-y-3 leading-relaxed">
  {#each passages as passage, index (passage.number)}
    {const before = $derived(passages[index - 1])}
    {#if passage.page && passage.page !== before?.page}<p class="eyebrow">Page {passage.page}</p>{/if}
    {#if passage.heading && passage.heading !== before?.heading}<p class="text-sm font-semibold">{passage.heading}</p>{/if}
    {#if passage.number === current}
      <p class="bg-accent-soft border-accent rounded-r-lg border-l-3 px-3 py-2 break-words whitespace-pre-wrap" aria-current="true" {@attach comeIntoView}>{withoutHeadingMarks(passage.text)}</p>
    {:else}
      <p class="text-muted px-3 break-words whitespace-pre-wrap">{withoutHeadingMarks(passage.text)}</p>
    {/if}
  {/each}
</div>
