<script lang="ts">
  // The pictures and files that the calls of a turn have produced.
  import Download from "@lucide/svelte/icons/download";
  import { fileUrl, isShown } from "$lib/documents/api";
  import type { Attachment } from "$lib/types";

  let { files }: { files: Attachment[] } = $props();

  /** Two calls may produce the same document. */
  const distinct = $derived([...new Map(files.map((file) => [file.id, file])).values()]);
</script>

{#if distinct.length > 0}
  <ul class="flex flex-wrap gap-2" aria-label="Files in this answer">
    {#each distinct as file (file.id)}
      <li class={["max-w-full space-y-1", isShown(file) && "w-full"]}>
        <!-- Charts with a transparent background are drawn for white paper. -->
        {#if isShown(file)}<img src={fileUrl(file.id)} alt="Picture {file.name}" loading="lazy" class="border-line max-h-[32rem] max-w-full rounded-lg border bg-[#fff]" />{/if}
        <a href={fileUrl(file.id)} download={file.name} class="btn btn-small max-w-full" aria-label="Download {file.name}">
          <Download class="size-3.5 shrink-0" aria-hidden="true" /><bdi class="truncate">{file.name}</bdi>
        </a>
      </li>
    {/each}
  </ul>
{/if}
