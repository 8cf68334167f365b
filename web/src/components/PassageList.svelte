<script lang="ts">
  // The passages of a document. The current one is highlighted and scrolled into view, or the rows in it that an answer quotes.
  import { pageKindOf, withoutHeadingMarks } from "$lib/documents/citations";
  import { hasQuotedRow, partsOf, quotedRows } from "$lib/documents/tables";
  import type { Passage } from "$lib/types";
  import Table from "./Table.svelte";

  let { name, passages, current, answer = "" }: { name: string; passages: Passage[]; current: number | null; answer?: string } = $props();

  const pageKind = $derived(pageKindOf(name));

  function comeIntoView(element: HTMLElement) {
    (element.querySelector("[aria-current]") ?? element).scrollIntoView({ block: "center" });
  }
</script>

<div class="space-y-3 leading-relaxed">
  {#each passages as passage, index (passage.number)}
    {const before = $derived(passages[index - 1])}
    {const isCurrent = $derived(passage.number === current)}
    {const isMarked = $derived(isCurrent && !hasQuotedRow(passage.text, answer))}
    <!-- The heading names a sheet. -->
    {#if passage.page && passage.page !== before?.page && pageKind !== "sheet"}<p class="eyebrow">{pageKind === "slide" ? "Slide" : "Page"} {passage.page}</p>{/if}
    {#if passage.heading && passage.heading !== before?.heading}<p class="text-sm font-semibold" dir="auto">{passage.heading}</p>{/if}
    <div class={["space-y-3 px-3", isMarked && "bg-accent-soft border-accent rounded-r-lg border-l-3 py-2", !isCurrent && "text-muted"]} aria-current={isMarked || undefined} {@attach isCurrent && comeIntoView}>
      {#each partsOf(passage.text) as part, at (at)}
        {#if typeof part === "string"}
          <p class="break-words whitespace-pre-wrap [unicode-bidi:plaintext]" dir="auto">{withoutHeadingMarks(part)}</p>
        {:else}
          {const quoted = $derived(isCurrent ? quotedRows(part, answer) : [])}
          <div class="panel overflow-hidden text-sm">
            <Table label="Table {at + 1} of passage {passage.number + 1}">
              <thead><tr>{#each part.columns as column, place (place)}{#if column}<th scope="col" dir="auto">{column}</th>{:else}<td></td>{/if}{/each}</tr></thead>
              <tbody>
                {#each part.rows as row (row)}
                  <tr class={[quoted.includes(row) && "bg-accent-soft font-semibold"]} aria-current={quoted.includes(row) || undefined}>
                    {#each row as cell, place (place)}<td class="align-top" dir="auto">{cell}</td>{/each}
                  </tr>
                {/each}
              </tbody>
            </Table>
          </div>
        {/if}
      {/each}
    </div>
  {/each}
</div>
