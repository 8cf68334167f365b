<script lang="ts">
  import { cluster } from "$lib/console/cluster.svelte";

  let { nodes = [], what }: { nodes?: string[]; what: string } = $props();
</script>

{#if nodes.length > 0}<p class="text-warn px-4 py-2 text-xs">No response from {nodes.map((node) => cluster.nameOf(node)).join(", ")}. Some {what} may be missing.</p>{/if}
