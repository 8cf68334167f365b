<script lang="ts">
  // Marks an object that comes from a setup file; with `warns`, before a change.
  import FileCode from "@lucide/svelte/icons/file-code";
  import { onMount } from "svelte";
  import { readSources, sourceOf } from "$lib/managed.svelte";

  let { table, name, warns = false }: { table: string; name: string | null | undefined; warns?: boolean } = $props();

  const source = $derived(sourceOf(table, name));
  onMount(readSources);
</script>

{#if source !== undefined && warns}
  <p role="note" class="bg-warn-soft border-warn/40 rounded-lg border p-3 text-sm break-words">
    The setup <b>{source}</b> manages {name}. A change here lasts until the setup is applied again; to keep it, change the file.
  </p>
{:else if source !== undefined}
  <span class="chip max-w-40 shrink-0 gap-1 align-middle" title="Managed by the setup {source}"><FileCode class="size-3 shrink-0" aria-hidden="true" /><span class="sr-only">Managed by the setup </span><span class="truncate">{source}</span></span>
{/if}
