<script lang="ts">
  // A passage with its context: on its page for a PDF document, otherwise in the extracted text.
  import { citedName } from "$lib/documents/addresses";
  import { document, fileUrl, passages } from "$lib/documents/api";
  import { Resource } from "$lib/resource.svelte";
  import type { Document, FoundPassage, Passage } from "$lib/types";
  import CitedPage from "./CitedPage.svelte";
  import Dialog from "./Dialog.svelte";
  import Loading from "./Loading.svelte";
  import PassageList from "./PassageList.svelte";
  import Problem from "./Problem.svelte";
  import ReplacedVersion from "./ReplacedVersion.svelte";

  let { passage, onclose }: { passage: FoundPassage; onclose: () => void } = $props();

  const cited = new Resource<[Document, Passage[]]>();
  let showsText = $state(false);
  const known = $derived(cited.data?.[0]);
  const page = $derived(known?.media_type === "application/pdf" ? passage.page : undefined);

  $effect(() => void cited.load((signal) => Promise.all([document(passage.document_id, signal), passages(passage.document_id, passage.number, signal)])));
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
        <PassageList passages={cited.data?.[1] ?? [passage]} current={passage.number} />
      {/if}
    </div>
  {/if}
  {#snippet footer()}
    <ReplacedVersion document={known} onleave={onclose} />
    {#if page}<button type="button" class="btn mr-auto" onclick={() => (showsText = !showsText)}>{showsText ? "Show page" : "Show text"}</button>{/if}
    <a class="btn" href={fileUrl(passage.document_id)} download>Download</a>
    <a class="btn btn-primary" href="#/documents/{passage.document_id}/{passage.number}" onclick={onclose}>Open document</a>
  {/snippet}
</Dialog>
