<script lang="ts">
  // A passage with its context: on its page for a PDF document, otherwise in the extracted text.
  import { citedName } from "$lib/documents/addresses";
  import { document, fileUrl, passages, searchDocuments } from "$lib/documents/api";
  import { hasQuotedRow, linesAboutRows } from "$lib/documents/tables";
  import { Resource } from "$lib/resource.svelte";
  import type { Document, FoundPassage, Passage } from "$lib/types";
  import CitedPage from "./CitedPage.svelte";
  import Dialog from "./Dialog.svelte";
  import Loading from "./Loading.svelte";
  import PassageList from "./PassageList.svelte";
  import Problem from "./Problem.svelte";
  import ReplacedVersion from "./ReplacedVersion.svelte";

  /** `answer` is the text that cites the passage. */
  let { passage, answer = "", onclose }: { passage: FoundPassage; answer?: string; onclose: () => void } = $props();

  const QUERY_CHARS_MAX = 300;
  const cited = new Resource<[Document, Passage[], number]>();
  let showsText = $state(false);
  const known = $derived(cited.data?.[0]);
  const number = $derived(cited.data?.[2] ?? passage.number);
  const page = $derived(known?.media_type === "application/pdf" ? passage.page : undefined);

  $effect(() => {
    void cited.load(async (signal) => {
      const id = passage.document_id;
      const number = await numberToShow(signal);
      return Promise.all([document(id, signal), passages(id, number, signal), number]);
    });
  });

  /** A calculation cites the beginning of its table, but the rows that it quotes may be further down. */
  async function numberToShow(signal: AbortSignal): Promise<number> {
    const lines = linesAboutRows(passage.text, answer);
    if (lines.length === 0 || hasQuotedRow(passage.text, answer)) return passage.number;
    const folder = passage.address?.split("/").slice(0, -1).join("/") ?? "";
    // Without the search, the cited passage is still worth showing.
    const found = await searchDocuments(lines.join(" ").slice(0, QUERY_CHARS_MAX), folder, signal).catch(() => null);
    const isOfTable = (other: FoundPassage) => other.document_id === passage.document_id && other.heading === passage.heading;
    return (found?.passages.find((other) => isOfTable(other) && hasQuotedRow(other.text, answer)) ?? passage).number;
  }
</script>

<Dialog title={citedName(passage)} wide {onclose}>
  {#if cited.error}<div class="mb-3"><Problem error={cited.error} what="The surrounding text could not be loaded" /></div>{/if}
  {#if !known && !cited.error}
    <Loading />
  {:else}
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard scrolls from here) -->
    <div role="group" aria-label="Passage" tabindex="0">
      {#if page && !showsText}
        <CitedPage id={passage.document_id} {page} text={passage.text} />
      {:else}
        <PassageList name={passage.name} passages={cited.data?.[1] ?? [passage]} current={number} {answer} />
      {/if}
    </div>
  {/if}
  {#snippet footer()}
    <ReplacedVersion document={known} onleave={onclose} />
    {#if page}<button type="button" class="btn mr-auto" onclick={() => (showsText = !showsText)}>{showsText ? "Show page" : "Show text"}</button>{/if}
    <a class="btn" href={fileUrl(passage.document_id)} download>Download</a>
    <a class="btn btn-primary" href="#/documents/{passage.document_id}/{number}" onclick={onclose}>Open document</a>
  {/snippet}
</Dialog>
