<script lang="ts">
  // The collections that the person can share.
  import { patch, path } from "$lib/api";
  import { plural } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import type { Collection } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";

  let { collections, onchanged }: { collections: Collection[]; onchanged: () => void } = $props();

  let changing = $state.raw<Collection | null>(null);
  const own = $derived(collections.filter(({ owner, shared }) => !shared || owner === session.me?.name || session.may("admin")));
  const actionOf = (shared: boolean) => (shared ? "Stop sharing" : "Share");
</script>

{#if own.length > 0}
  <section class="panel" aria-label="Collections">
    <div class="panel-head"><h2>Collections</h2></div>
    <ul class="divide-line divide-y text-sm">
      {#each own as collection (collection.name)}
        <li class="flex items-center gap-3 px-4 py-2">
          <p class="flex-1 wrap-anywhere"><bdi>{collection.name}</bdi> <span class="text-muted text-xs">{plural(collection.documents, "document")}</span></p>
          <button type="button" class="btn btn-small" aria-label="{actionOf(collection.shared)} {collection.name}" onclick={() => (changing = collection)}>{actionOf(collection.shared)}</button>
        </li>
      {/each}
    </ul>
  </section>
{/if}
{#if changing}
  {@const { name, shared } = changing}
  <Confirm title="{actionOf(shared)} {name}" action={actionOf(shared)} danger={false} onconfirm={() => patch(path`/collections/${name}`, { shared: !shared }).then(onchanged)} onclose={() => (changing = null)}>
    <p>{shared ? "Only its owner" : "Every user"} can then read the documents of the collection.</p>
  </Confirm>
{/if}
