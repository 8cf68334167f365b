<script lang="ts">
  // What goes with the next question: files, with how far each is, and the screen, with how old the picture is.
  import FileText from "@lucide/svelte/icons/file-text";
  import X from "@lucide/svelte/icons/x";
  import type { Attachments, GivenFile } from "$lib/documents/attachments.svelte";
  import { moment, percent } from "$lib/format";
  import ModelOffer from "./ModelOffer.svelte";

  let { attachments, onreplace }: { attachments: Attachments; onreplace?: (key: number) => void } = $props();

  const STAGES: Record<GivenFile["stage"], string> = { uploading: "Uploading", reading: "Reading", indexing: "Indexing", ready: "Ready", failed: "Cannot be read" };
</script>

{#if attachments.items.length > 0 || attachments.screen}
  <ul class="flex flex-wrap gap-2 px-1 pt-1 pb-2" aria-label="Attached files">
    {#if attachments.screen}
      <li class="bg-raised border-line flex w-60 max-w-full items-center gap-2 rounded-lg border p-1.5 text-sm">
        <img src={attachments.screen.url} alt="" class="size-9 shrink-0 rounded object-cover" />
        <span class="min-w-0 flex-1">
          <span class="block truncate font-medium"><bdi>{attachments.screen.title}</bdi></span>
          <span class="text-muted block text-xs">Taken {moment(attachments.screen.takenAt)}</span>
        </span>
        <button type="button" class="btn btn-quiet btn-small btn-icon" aria-label="Remove the screenshot" title="Remove" onclick={() => attachments.setScreen(null)}><X class="size-3.5" aria-hidden="true" /></button>
      </li>
    {/if}
    {#each attachments.items as file (file.key)}
      {const going = $derived(file.stage !== "ready" && file.stage !== "failed")}
      <li class={["bg-raised relative flex w-60 max-w-full items-center gap-2 overflow-hidden rounded-lg border p-1.5 text-sm", file.stage === "failed" ? "border-bad/50" : "border-line"]}>
        {#if file.preview}
          <img src={file.preview} alt="" class="size-9 shrink-0 rounded object-cover" />
        {:else}
          <span class="bg-surface border-line grid size-9 shrink-0 place-items-center rounded border"><FileText class="text-muted size-4" aria-hidden="true" /></span>
        {/if}
        <span class="min-w-0 flex-1">
          <span class="block truncate font-medium" title={file.name}><bdi>{file.name}</bdi></span>
          <span class={["block text-xs", file.stage === "failed" ? "text-bad break-words" : "text-muted truncate"]}>
            {file.problem ?? STAGES[file.stage]}{#if going}&nbsp;{percent(file.progress)}{/if}
          </span>
        </span>
        {#if file.refused && onreplace}
          <button type="button" class="btn btn-small" aria-label="Replace {file.name}" title="Make this file the next version of that document" onclick={() => onreplace(file.key)}>Replace</button>
        {/if}
        <button type="button" class="btn btn-quiet btn-small btn-icon" aria-label="Remove {file.name}" title="Remove" onclick={() => attachments.remove(file.key)}><X class="size-3.5" aria-hidden="true" /></button>
        {#if going}<span class="bg-accent absolute bottom-0 left-0 h-0.5 transition-[width]" style:width="{file.progress * 100}%" aria-hidden="true"></span>{/if}
      </li>
    {/each}
  </ul>
  {#each attachments.items as { key, name, notes } (key)}
    {#if notes.length > 0}<p class="text-muted px-1 pb-2 text-xs" role="status"><bdi>{name}</bdi>: {notes.join(" ")}</p>{/if}
  {/each}
  {#if attachments.items.some(({ needsImageModel }) => needsImageModel)}<div class="px-1 pb-2"><ModelOffer feature="images" /></div>{/if}
{/if}
