<script lang="ts">
  // Calls of a turn: the first ones, and more on request.
  import { untrack } from "svelte";
  import type { ToolCall, Turn } from "$lib/types";
  import RowsFooter from "../../components/RowsFooter.svelte";
  import ToolCard from "./ToolCard.svelte";

  let { calls, turn, first = 20, opensSingle = false }: { calls: ToolCall[]; turn: Turn; first?: number; opensSingle?: boolean } = $props();

  const MORE_CALLS = 100;
  let shown = $state(untrack(() => first));
</script>

{#each calls.slice(0, shown) as call, index (index)}<ToolCard {call} {turn} alone={opensSingle && calls.length === 1} />{/each}
{#if calls.length > first}<RowsFooter bind:shown step={MORE_CALLS} total={calls.length} one="call" />{/if}
