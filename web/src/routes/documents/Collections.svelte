<script lang="ts">
  // The collections that the person manages.
  import { del, path } from "$lib/api";
  import { plural } from "$lib/format";
  import type { Collection } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import ShareCollection from "./ShareCollection.svelte";

  let { collections, onchanged }: { collections: Collection[]; onchanged: () => void } = $props();

  let sharing = $state.raw<Collection | null>(null);
  let removing = $state.raw<Collection | null>(null);
  const managed = $derived(collections.filter(({ may_manage }) => may_manage));
</script>

{#if managed.length > 0}
  <section class="panel" aria-label="Collections">
    <div class="panel-head"><h2>Collections</h2></div>
    <ul class="divide-line divide-y text-sm">
      {#each managed as collection (collection.name)}
        <li class="flex items-center gap-3 px-4 py-2">
          <div class="flex-1 wrap-anywhere">
            <p><bdi>{collection.name}</bdi> <span class="text-muted text-xs">{plural(collection.documents, "document")}</span></p>
            {#if collection.readers?.length}<p class="text-muted text-xs">Readers: {collection.readers.join(", ")}</p>{/if}
            {#if collection.writers?.length}<p class="text-muted text-xs">Writers: {collection.writers.join(", ")}</p>{/if}
          </div>
          <button type="button" class="btn btn-small" aria-label="Share {collection.name}" onclick={() => (sharing = collection)}>Share</button>
          <button type="button" class="btn btn-small btn-danger" aria-label="Delete collection {collection.name}" onclick={() => (removing = collection)}>Delete</button>
        </li>
      {/each}
    </ul>
  </section>
{/if}
{#if sharing}<ShareCollection collection={sharing} {onchanged} onclose={() => (sharing = null)} />{/if}
{#if removing}
  {@const { name, documents } = removing}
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
