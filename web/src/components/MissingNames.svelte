<script lang="ts">
  // Marks an object that names a server, user or other object that does not exist.
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";
  import { missingNames } from "$lib/changes/missing.svelte";

  let { table, name }: { table: string; name: string } = $props();
  const names = $derived(missingNames(table, name));
</script>

{#if names.length > 0}
  <span class="text-warn flex items-start gap-1 text-xs font-normal wrap-anywhere">
    <TriangleAlert class="mt-0.5 size-3 shrink-0" aria-hidden="true" />{names.join(", ")} {names.length === 1 ? "does" : "do"} not exist
  </span>
{/if}
