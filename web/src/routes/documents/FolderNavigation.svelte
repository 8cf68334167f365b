<script lang="ts">
  // The open folder of the library, the way back, and its subfolders.
  import Folder from "@lucide/svelte/icons/folder";
  import { subfolders } from "$lib/documents/addresses";
  import type { Document } from "$lib/types";

  let { documents, folder = $bindable() }: { documents: Document[]; folder: string[] } = $props();

  const below = $derived(subfolders(documents, folder));
  const hasFolders = $derived(folder.length > 0 || below.length > 1 || documents.some(({ path }) => path));
</script>

{#if hasFolders}
  <nav aria-label="Folders" class="space-y-2 text-sm">
    {#if folder.length > 0}
      <p class="flex flex-wrap items-center gap-x-2 wrap-anywhere">
        {#each ["All documents", ...folder.slice(0, -1)] as name, depth (depth)}
          <button type="button" class="link min-h-6 text-left" onclick={() => (folder = folder.slice(0, depth))}><bdi>{name}</bdi></button><span aria-hidden="true">/</span>
        {/each}
        <bdi class="font-semibold" aria-current="location">{folder.at(-1)}</bdi>
      </p>
    {/if}
    <div class="flex max-h-40 flex-wrap gap-2 overflow-y-auto p-0.5">
      {#each below as name (name)}
        <button type="button" class="btn btn-small h-auto min-h-7 max-w-full whitespace-normal wrap-anywhere" onclick={() => (folder = [...folder, name])}><Folder class="size-3.5 shrink-0" aria-hidden="true" /><bdi>{name}</bdi></button>
      {/each}
    </div>
  </nav>
{/if}
