<script lang="ts">
  // One document with its extracted text, at the passage that the address names.
  import ArrowLeft from "@lucide/svelte/icons/arrow-left";
  import { collectionNameOf, readersOf } from "$lib/documents/access";
  import { collections, document, fileUrl, isShown, passages } from "$lib/documents/api";
  import { pageKindOf } from "$lib/documents/citations";
  import { moment, plural, size } from "$lib/format";
  import { poll } from "$lib/poll";
  import { owned } from "$lib/resource.svelte";
  import type { Collection, Document, Passage } from "$lib/types";
  import Loading from "../../components/Loading.svelte";
  import PassageList from "../../components/PassageList.svelte";
  import Problem from "../../components/Problem.svelte";
  import ReplacedVersion from "../../components/ReplacedVersion.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import CollectionAge from "./CollectionAge.svelte";
  import SimilarPictures from "./SimilarPictures.svelte";

  let { params }: { params: { id: string; passage?: string | null } } = $props();

  const LOOK_EVERY_MS = 1_000;
  const known = owned<Document>();
  const text = owned<Passage[]>();
  const shared = owned<Collection[]>();
  const id = $derived(params.id);
  const current = $derived(params.passage == null ? null : Number(params.passage));
  const sync = $derived(shared.data?.find(({ name }) => name === known.data?.collection)?.sync);
  const isReady = $derived(known.data?.status === "ready");

  $effect(() => {
    const read = () => void known.load((signal) => document(id, signal));
    // The text of another version must not stay on the page.
    known.clear();
    text.clear();
    read();
    return poll(LOOK_EVERY_MS, () => known.data && !isReady && known.data.status !== "failed" && read(), known);
  });
  $effect(() => void shared.load(collections));
  $effect(() => {
    if (isReady) void text.load((signal) => passages(params.id, current, signal));
  });
</script>

<svelte:head><title>{known.data?.name ?? "Document"} · Troupe</title></svelte:head>
<div class="h-full overflow-y-auto">
  <div class="mx-auto max-w-3xl space-y-4 p-4 md:p-6">
    <header class="flex items-start gap-3">
      <a href="#/documents" class="btn btn-quiet btn-icon" aria-label="All documents"><ArrowLeft class="size-4" aria-hidden="true" /></a>
      <div class="min-w-0 flex-1">
        <h1 class="break-words"><bdi>{known.data?.name ?? "Document"}</bdi></h1>
        {#if known.data}
          {const { size_bytes, pages, passages, created_at, owner, status, encoding, path, version } = $derived(known.data)}
          {const collection = $derived(collectionNameOf(known.data))}
          <p class="text-muted flex flex-wrap items-center gap-x-3 gap-y-1 text-sm">
            <StatusBadge {status} />
            {#if path}<span class="wrap-anywhere"><bdi>{known.data.address}</bdi>, version {version}</span>{/if}
            <span>{size(size_bytes)}</span>
            {#if pages}<span>{plural(pages, pageKindOf(known.data.name))}</span>{/if}
            <span>{plural(passages, "passage")}</span>
            {#if encoding}<span>Encoding {encoding}</span>{/if}
            <span>Added by <bdi>{owner}</bdi>, {moment(created_at)}</span>
            {#if shared.data}<span>{readersOf(known.data, shared.data)}{#if collection}, collection <bdi>{collection}</bdi>{/if}</span>{/if}
          </p>
        {/if}
      </div>
      <a class="btn" href={fileUrl(params.id)} download>Download</a>
    </header>
    <ReplacedVersion document={known.data} />
    {#if known.data && sync?.is_stale}<CollectionAge name={known.data.collection} completedAt={sync.completed_at} />{/if}
    {#if known.data && isShown(known.data)}
      <img src={fileUrl(params.id)} alt={known.data.name} class="panel max-h-[60vh] w-full object-contain" />
    {/if}
    {#if known.data?.notes}
      <ul class="panel space-y-1 p-3 text-sm" aria-label="Notes">{#each known.data.notes as note (note)}<li>{note}</li>{/each}</ul>
    {/if}
    {#if known.error}
      <Problem error={known.error} what="The document could not be loaded" />
    {:else if known.data?.problem}
      <p class="bg-bad-soft border-bad/40 rounded-lg border p-3 text-sm">{known.data.problem.detail}</p>
    {:else if text.error}
      <Problem error={text.error} />
    {:else if !text.data}
      <Loading label={known.data && !isReady ? "Reading the document" : undefined} />
    {:else if text.data.length > 0}
      {const first = $derived(text.data[0]?.number ?? 0)}
      {const last = $derived(text.data.at(-1)?.number ?? 0)}
      <article class="panel space-y-4 p-4 md:p-6">
        {#if first > 0}<a class="btn btn-small" href="#/documents/{params.id}/{first}">Previous passages</a>{/if}
        <PassageList name={known.data?.name ?? ""} passages={text.data} {current} />
        {#if last + 1 < (known.data?.passages ?? 0)}<a class="btn btn-small" href="#/documents/{params.id}/{last}">Next passages</a>{/if}
      </article>
    {/if}
    {#if isReady && known.data?.media_type.startsWith("image/")}<SimilarPictures id={params.id} />{/if}
  </div>
</div>
