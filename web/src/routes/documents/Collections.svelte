<script lang="ts">
  // The collections that the person manages, and those that mirror a folder.
  import { del, patch, path } from "$lib/api";
  import { plural } from "$lib/format";
  import type { Collection } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import ShareCollection from "./ShareCollection.svelte";
  import SyncStatus from "./SyncStatus.svelte";

  let { collections, onchanged }: { collections: Collection[]; onchanged: () => void } = $props();

  let sharing = $state.raw<Collection | null>(null);
  let removing = $state.raw<Collection | null>(null);
  let takingOver = $state<string | null>(null);
  const listed = $derived(collections.filter(({ may_manage, sync }) => may_manage || sync));
</script>

{#if listed.length > 0}
  <section class="panel" aria-label="Collections">
    <div class="panel-head"><h2>Collections</h2></div>
    <ul class="divide-line divide-y text-sm">
      {#each listed as collection (collection.name)}
        <li class="flex flex-wrap items-center gap-3 px-4 py-2">
          <div class="flex-1 basis-48 wrap-anywhere">
            <p><bdi>{collection.name}</bdi> <span class="text-muted text-xs">{plural(collection.documents, "document")}</span></p>
            {#if collection.readers?.length}<p class="text-muted text-xs">Readers: {collection.readers.join(", ")}</p>{/if}
            {#if collection.writers?.length}<p class="text-muted text-xs">Writers: {collection.writers.join(", ")}</p>{/if}
            {#if collection.is_orphaned}<p class="text-muted text-xs">Its owner was removed.</p>{/if}
            {#if collection.sync}<SyncStatus sync={collection.sync} />{/if}
          </div>
          {#if collection.may_manage}
            {#if collection.is_orphaned}<button type="button" class="btn btn-small" aria-label="Take over {collection.name}" onclick={() => (takingOver = collection.name)}>Take over</button>{/if}
            <button type="button" class="btn btn-small" aria-label="Share {collection.name}" onclick={() => (sharing = collection)}>Share</button>
            <button type="button" class="btn btn-small btn-danger" aria-label="Delete collection {collection.name}" onclick={() => (removing = collection)}>Delete</button>
          {/if}
        </li>
      {/each}
    </ul>
  </section>
{/if}
{#if sharing}<ShareCollection collection={sharing} {onchanged} onclose={() => (sharing = null)} />{/if}
{#if removing}
  {const { name, documents } = $derived(removing)}
  <Confirm
    title="Delete collection"
    action="Delete"
    typed={documents > 0 ? name : undefined}
    onconfirm={() => del(path`/collections/${name}?with_documents=${String(documents > 0)}`).then(onchanged)}
    onclose={() => (removing = null)}
  >
    <p>The collection “<bdi>{name}</bdi>” is deleted permanently{documents > 0 ? `, with ${plural(documents, "document")} and all versions` : ""}.</p>
  </Confirm>
{/if}
{#if takingOver}
  {const name = $derived(takingOver)}
  <Confirm title="Take over collection" action="Take over" onconfirm={() => patch(path`/collections/${name}`, { take_over: true }).then(onchanged)} onclose={() => (takingOver = null)}>
    <p>You become the owner of “<bdi>{name}</bdi>”, and can read its documents. The audit log records this.</p>
  </Confirm>
{/if}
