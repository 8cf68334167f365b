<script lang="ts">
  // A page of a PDF document, with a passage marked.
  import { fileBytes } from "$lib/documents/api";
  import type { DrawnPage } from "$lib/documents/pdf";
  import { Resource } from "$lib/resource.svelte";
  import Loading from "./Loading.svelte";
  import Problem from "./Problem.svelte";

  let { id, page, text }: { id: string; page: number; text: string } = $props();

  const NOTES = { all: "The passage is marked.", part: "Only a part of the passage is marked.", nothing: "The passage could not be located on this page." };
  const drawn = new Resource<DrawnPage>();
  $effect(() => {
    void drawn.load(async (signal) => {
      const [{ drawPage }, bytes] = await Promise.all([import("$lib/documents/pdf"), fileBytes(id, signal)]);
      return drawPage(bytes, page, text, signal);
    });
    return () => drawn.clear();
  });
</script>

{#if drawn.error}
  <Problem error={drawn.error} what="The page could not be shown" />
{:else if !drawn.data}
  <Loading label="Loading page {page}" />
{:else}
  {const { canvas, width, height, boxes, found } = $derived(drawn.data)}
  <figure>
    <div class="border-line relative border" role="img" aria-label="Page {page}">
      <div class="*:w-full" {@attach (holder) => holder.replaceChildren(canvas)}></div>
      <svg class="absolute inset-0 size-full mix-blend-multiply" viewBox="0 0 {width} {height}">
        <g fill="#ffe566" {@attach (marks: Element) => marks.firstElementChild?.scrollIntoView({ block: "center" })}>
          {#each boxes as box (box)}<rect {...box} />{/each}
        </g>
      </svg>
    </div>
    <figcaption class="bg-surface text-muted sticky -bottom-4 py-2 text-sm">Page {page}. {NOTES[found]}</figcaption>
  </figure>
{/if}
