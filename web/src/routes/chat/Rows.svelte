<script lang="ts">
  // The rows of a result: as a table, as a chart, or as a CSV file. They are loaded on request.
  import Download from "@lucide/svelte/icons/download";
  import { here } from "$lib/address";
  import { get, path } from "$lib/api";
  import { count, plural } from "$lib/format";
  import { Resource } from "$lib/resource.svelte";
  import { tableOf } from "$lib/result/rows";
  import type { ResultRows, ResultTable as RowsOfResult } from "$lib/types";
  import Loaded from "../../components/Loaded.svelte";
  import ResultTable from "../../components/ResultTable.svelte";
  import RowsChart from "./RowsChart.svelte";

  let { table, tool }: { table: RowsOfResult; tool: string } = $props();

  const VIEWS = ["Table", "Chart"] as const;
  type View = (typeof VIEWS)[number];
  const rows = new Resource<ResultRows>();
  let view = $state<View | null>(null);

  function toggle(chosen: View) {
    view = view === chosen ? null : chosen;
    if (view && !rows.data) void rows.load((signal) => get<ResultRows>(path`/results/${table.name}/rows`, undefined, { signal }));
  }
</script>

<div class="space-y-2 text-sm" role="group" aria-label="Rows of {tool}">
  <div class="flex flex-wrap items-center gap-2">
    <span class="text-muted min-w-0 text-xs break-words">{plural(table.rows, "row")} from {tool}</span>
    {#each VIEWS as name (name)}
      <button type="button" class={["btn btn-small", view === name && "bg-accent-soft text-accent"]} aria-pressed={view === name} onclick={() => toggle(name)}>{name}</button>
    {/each}
    <a href={here(`/api/v1${path`/results/${table.name}/csv`}`)} download class="btn btn-small"><Download class="size-3.5" aria-hidden="true" />Save as CSV</a>
  </div>
  {#if view}
    <Loaded resource={rows}>
      {#snippet children(data)}
        {#if data.truncated}<p class="text-warn text-xs">Only the first {count(data.rows.length)} of {count(table.rows)} rows are shown. The CSV file has all rows.</p>{/if}
        {#if view === "Table"}<ResultTable table={tableOf(data)} label="Rows" />{:else}<RowsChart rows={data} />{/if}
      {/snippet}
    </Loaded>
  {/if}
</div>
