<script lang="ts">
  // The files that a question came with.
  import FileText from "@lucide/svelte/icons/file-text";
  import { fileUrl } from "$lib/documents/api";
  import type { Attachment } from "$lib/types";

  let { attachments }: { attachments: Attachment[] } = $props();
</script>

<ul class="flex flex-wrap justify-end gap-2" aria-label="Files in this question">
  {#each attachments as { id, name, media_type } (id)}
    <li>
      <a href="#/documents/{id}" class="bg-surface border-line hover:border-line-strong flex max-w-60 items-center gap-2 overflow-hidden rounded-lg border text-sm" title={name}>
        {#if media_type.startsWith("image/")}
          <img src={fileUrl(id)} alt={name} loading="lazy" class="max-h-32 max-w-60 object-cover" />
        {:else}
          <FileText class="text-muted ml-2 size-4 shrink-0" aria-hidden="true" /><span class="truncate py-1.5 pr-2.5"><bdi>{name}</bdi></span>
        {/if}
      </a>
    </li>
  {/each}
</ul>
