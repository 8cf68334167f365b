<script lang="ts">
  // The documents that the person may read, with their owners and readers, and a search in their texts.
  import ArrowLeft from "@lucide/svelte/icons/arrow-left";
  import Library from "@lucide/svelte/icons/library";
  import Upload from "@lucide/svelte/icons/upload";
  import { isSame } from "$lib/changes/merge";
  import { collectionNameOf, mayRemove, readersOf } from "$lib/documents/access";
  import { inFolder } from "$lib/documents/addresses";
  import { ACCEPTED, collections, documents, removeDocument, searchDocuments } from "$lib/documents/api";
  import { Attachments } from "$lib/documents/attachments.svelte";
  import { dropZone } from "$lib/documents/drop";
  import { count, moment, size } from "$lib/format";
  import { poll } from "$lib/poll";
  import { FOLLOW_MS } from "$lib/polled.svelte";
  import { owned } from "$lib/resource.svelte";
  import type { Collection, Document, FoundPassage, FoundPassages as SearchResult } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import Empty from "../../components/Empty.svelte";
  import Loading from "../../components/Loading.svelte";
  import PassageDialog from "../../components/PassageDialog.svelte";
  import Problem from "../../components/Problem.svelte";
  import Search from "../../components/Search.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import RowMenu from "../../components/RowMenu.svelte";
  import RowsFooter from "../../components/RowsFooter.svelte";
  import Table from "../../components/Table.svelte";
  import FileTray from "../chat/FileTray.svelte";
  import AddCollection from "./AddCollection.svelte";
  import CollectionAge from "./CollectionAge.svelte";
  import Collections from "./Collections.svelte";
  import FolderNavigation from "./FolderNavigation.svelte";
  import FoundPassages from "./FoundPassages.svelte";
  import StaleMark from "./StaleMark.svelte";

  const LOOK_EVERY_MS = 1_500;
  const SEARCH_AFTER_MS = 200;
  const PAGE_ROWS = 100;

  const list = owned<{ documents: Document[]; collections: Collection[] }>();
  const found = owned<SearchResult>();
  const given = new Attachments();
  let question = $state("");
  let removing = $state.raw<Document | null>(null);
  let opened = $state.raw<FoundPassage | null>(null);
  let addsCollection = $state(false);
  let dropping = $state(false);
  let chosen = $state("");
  let folder = $state.raw<string[]>([]);
  let shown = $state(PAGE_ROWS);
  let picker: HTMLInputElement;

  const rows = $derived(inFolder(list.data?.documents ?? [], folder));
  const stale = $derived(list.data?.collections.filter(({ name, sync }) => sync?.is_stale && rows.some(({ collection }) => collection === name)) ?? []);
  const writable = $derived(list.data?.collections.filter(({ may_write }) => may_write).map(({ name }) => name) ?? []);
  const target = $derived(writable.includes(chosen) ? chosen : "");
  const isReading = $derived(list.data?.documents.some(({ status }) => status === "reading" || status === "indexing") ?? false);

  read();
  $effect(() => () => given.close());
  $effect(() => poll(LOOK_EVERY_MS, () => (isReading || given.isBusy) && read(), list));
  $effect(() => poll(FOLLOW_MS, followCollections, list));
  $effect(() => {
    const asked = question.trim();
    const within = folder.join("/");
    if (asked === "") return found.clear();
    const later = setTimeout(() => void found.load((signal) => searchDocuments(asked, within, signal)), SEARCH_AFTER_MS);
    return () => clearTimeout(later);
  });

  function read() {
    void list.load(async (signal) => {
      const [listed, known] = await Promise.all([documents(signal), collections(signal)]);
      return { documents: listed, collections: known };
    });
  }

  /** The documents can be thousands, so they are read again only if a collection has changed. */
  async function followCollections() {
    const known = await collections(AbortSignal.timeout(FOLLOW_MS)).catch(() => null);
    if (known && !isSame(known, list.data?.collections)) read();
  }

  async function give(files: Iterable<File>) {
    given.add(files, { collection: target });
    await showGiven();
  }

  async function replace(key: number) {
    given.replace(key);
    await showGiven();
  }

  async function showGiven() {
    await given.settled().catch(() => {}); // the tray says what is wrong
    given.clear();
    folder = []; // so that the new files are listed
    read();
  }
</script>

<svelte:head><title>Documents · Troupe</title></svelte:head>
<div class="h-full overflow-y-auto" {@attach dropZone(give, (over) => (dropping = over))}>
  <div class="mx-auto max-w-5xl space-y-4 p-4 md:p-6">
    <header class="flex flex-wrap items-center gap-3">
      <a href="#/chat" class="btn btn-quiet btn-icon" aria-label="Back to the chat"><ArrowLeft class="size-4" aria-hidden="true" /></a>
      <div class="min-w-48 flex-1">
        <h1>Documents</h1>
        <p class="text-muted text-sm">Files that you added here or in chats, and shared files. Answers can cite all of these files.</p>
      </div>
      {#if writable.length > 0}
        <select class="field w-auto max-w-48" aria-label="Collection for new files" bind:value={() => target, (name) => (chosen = name)}>
          <option value="">No collection</option>
          {#each writable as name (name)}<option value={name}>Collection {name}</option>{/each}
        </select>
      {/if}
      <input bind:this={picker} type="file" multiple accept={ACCEPTED} class="hidden" aria-hidden="true" tabindex="-1" onchange={() => give(picker.files ?? []).finally(() => (picker.value = ""))} />
      <button type="button" class="btn" onclick={() => (addsCollection = true)}>Add collection</button>
      <button type="button" class="btn btn-primary" onclick={() => picker.click()}><Upload class="size-4" aria-hidden="true" />Add files</button>
    </header>
    <FileTray attachments={given} onreplace={replace} />
    <Search bind:value={question} label={folder.length > 0 ? "Search in this folder" : "Search in all documents"} />
    <FolderNavigation documents={list.data?.documents ?? []} bind:folder />
    {#if question.trim() !== ""}
      <FoundPassages {found} onopen={(passage) => (opened = passage)} />
    {:else}
      {#if folder.length > 0}<Collections collections={list.data?.collections.filter(({ name }) => name === folder[0]) ?? []} onchanged={read} />{/if}
      {#each stale as { name, sync } (name)}<CollectionAge {name} completedAt={sync?.completed_at} />{/each}
      <section class={["panel", dropping && "outline-accent outline-2"]} aria-label="All documents">
        {#if list.error}
          <div class="p-4"><Problem error={list.error} again={read} /></div>
        {:else if !list.data}
          <Loading />
        {:else if list.data.documents.length === 0}
          <Empty title="No documents yet" icon={Library}>
            <p>Drop PDF, Office, text, Markdown, HTML, email or image files here, or attach them to a question in the chat.</p>
          </Empty>
        {:else}
          <Table label="Documents">
            <thead><tr><th scope="col">Name</th><th scope="col">Owner</th><th scope="col">Access</th><th scope="col">Status</th><th scope="col" class="num">Pages</th><th scope="col" class="num">Size</th><th scope="col" class="num">Added</th><th scope="col"><span class="sr-only">Actions</span></th></tr></thead>
            <tbody>
              {#each rows.slice(0, shown) as document (document.id)}
                {const collection = $derived(collectionNameOf(document))}
                {const name = $derived(document.path ?? document.name)}
                {const owner = $derived(document.user ?? document.owner)}
                <tr>
                  <td class="max-w-80 min-w-40">
                    <a class="link block wrap-anywhere" href="#/documents/{document.id}" title={document.address}><bdi>{folder.length > 1 ? name.split("/").slice(folder.length - 1).join("/") : name}</bdi></a>
                    <StaleMark reason={document.stale} />
                    {#if (document.version ?? 1) > 1}<span class="text-muted block text-xs">Version {document.version}</span>{/if}
                    {#if document.problem}<span class="text-bad block text-xs">{document.problem.detail}</span>{/if}
                    {#if document.notes}<span class="text-muted block text-xs">{document.notes.join(" ")}</span>{/if}
                  </td>
                  <td class="max-w-40 truncate" title={owner}><bdi>{owner}</bdi></td>
                  <td class="whitespace-nowrap">
                    {readersOf(document, list.data.collections)}
                    {#if collection}<span class="text-muted block max-w-48 truncate text-xs" title={collection}>Collection <bdi>{collection}</bdi></span>{/if}
                  </td>
                  <td><StatusBadge status={document.status} /></td>
                  <td class="num">{count(document.pages)}</td>
                  <td class="num whitespace-nowrap">{size(document.size_bytes)}</td>
                  <td class="num text-muted whitespace-nowrap">{moment(document.created_at)}</td>
                  <td class="text-right">
                    {#if mayRemove(document, list.data.collections)}<RowMenu {name} actions={{ Delete: () => (removing = document) }} destructive="Delete" />{/if}
                  </td>
                </tr>
              {/each}
            </tbody>
          </Table>
          {#if rows.length > PAGE_ROWS}<RowsFooter bind:shown step={PAGE_ROWS} total={rows.length} one="document" />{/if}
        {/if}
      </section>
      {#if folder.length === 0}<Collections collections={list.data?.collections ?? []} onchanged={read} />{/if}
    {/if}
  </div>
</div>

{#if opened}<PassageDialog passage={opened} onclose={() => (opened = null)} />{/if}
{#if removing}
  {const document = $derived(removing)}
  <Confirm
    title="Delete document"
    action="Delete"
    onclose={() => (removing = null)}
    onconfirm={async () => {
      await removeDocument(document.id);
      read();
    }}
  >
    <p>“<bdi>{document.path ?? document.name}</bdi>”{(document.version ?? 1) > 1 ? " with all its versions" : ""} is deleted permanently{readersOf(document, list.data?.collections ?? []) === "Private" ? "" : " for everyone"}. Answers that cite the document stay, but their source links stop working.</p>
  </Confirm>
{/if}
{#if addsCollection}<AddCollection onadded={({ name }) => ((chosen = name), (folder = []), read())} onclose={() => (addsCollection = false)} />{/if}
