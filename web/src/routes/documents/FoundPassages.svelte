<script lang="ts">
  // Results of a search in the documents.
  import { citedName } from "$lib/documents/addresses";
  import { pageKindOf, placeOf } from "$lib/documents/citations";
  import type { Resource } from "$lib/resource.svelte";
  import type { FoundPassage, FoundPassages as SearchResult } from "$lib/types";
  import Empty from "../../components/Empty.svelte";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";
  import CollectionAge from "./CollectionAge.svelte";
  import StaleMark from "./StaleMark.svelte";

  let { found, onopen }: { found: Resource<SearchResult>; onopen: (passage: FoundPassage) => void } = $props();
</script>

{#each found.data?.stale_collections ?? [] as { name, completed_at } (name)}<CollectionAge {name} completedAt={completed_at} />{/each}
{#if found.data?.is_incomplete}<p class="text-warn mb-2 text-sm" role="status">The search by meaning is incomplete: some documents were searched only by their words. Search again in a moment.</p>{/if}
<section class="panel" aria-label="Found passages">
  {#if found.error}
    <div class="p-4"><Problem error={found.error} /></div>
  {:else if !found.data}
    <Loading />
  {:else if found.data.passages.length === 0}
    <Empty title="No matching passages" />
  {:else}
    <ol class="divide-line divide-y">
      {#each found.data.passages as passage (`${passage.document_id}/${passage.number}`)}
        <li>
          <button type="button" class="hover:bg-raised block w-full px-4 py-3 text-left -outline-offset-2" onclick={() => onopen(passage)}>
            <span class="text-accent text-sm font-medium wrap-anywhere"><bdi>{citedName(passage)}</bdi></span>
            <StaleMark reason={passage.stale} />
            <span class="text-muted text-xs">{pageKindOf(passage.name) === "sheet" ? "" : placeOf(passage)} <bdi>{passage.heading ?? ""}</bdi></span>
            <span class="mt-1 line-clamp-3 text-sm leading-relaxed" dir="auto">{passage.text}</span>
          </button>
        </li>
      {/each}
    </ol>
  {/if}
</section>
