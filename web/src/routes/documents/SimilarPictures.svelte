<script lang="ts">
  // Pictures in the library that are similar to this one.
  import { fileUrl, isShown, similarPictures } from "$lib/documents/api";
  import { percent } from "$lib/format";
  import { Resource } from "$lib/resource.svelte";
  import type { SimilarPicture } from "$lib/types";

  let { id }: { id: string } = $props();

  // Without the model for comparisons, the section stays hidden.
  const similar = new Resource<SimilarPicture[]>();
  $effect(() => void similar.load((signal) => similarPictures(id, signal)));
</script>

{#if !similar.error && similar.data?.length}
  <section class="space-y-3" aria-labelledby="similar">
    <h2 id="similar">Similar images</h2>
    <ul class="grid grid-cols-2 gap-3 sm:grid-cols-4">
      {#each similar.data as { document, likeness } (document.id)}
        <li>
          <a class="panel block overflow-hidden" href="#/documents/{document.id}" title={document.name}>
            {#if isShown(document)}<img src={fileUrl(document.id)} alt="" loading="lazy" class="aspect-square w-full object-cover" />{/if}
            <span class="flex justify-between gap-2 p-2 text-sm">
              <span class="truncate"><bdi>{document.name}</bdi></span>
              <span class="text-muted">{percent(likeness)}</span>
            </span>
          </a>
        </li>
      {/each}
    </ul>
  </section>
{/if}
