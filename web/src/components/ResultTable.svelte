<script lang="ts">
  // Objects as rows: the first ones, then all, a few hundred a frame so that the page stays responsive.
  import { count } from "$lib/format";
  import { type Table as Shape, show } from "$lib/result/shape";
  import Table from "./Table.svelte";

  let { table, label = "Result" }: { table: Shape; label?: string } = $props();

  const FIRST_ROWS = 20;
  const ROWS_A_FRAME = 100;
  const CELL_CHARS_MAX = 120;
  let rowsShown = $state(FIRST_ROWS);
  let all = $state(false);
  const missing = $derived(table.rows.length - rowsShown);

  $effect(() => {
    if (!all || missing <= 0) return;
    const frame = requestAnimationFrame(() => (rowsShown += ROWS_A_FRAME));
    return () => cancelAnimationFrame(frame);
  });

  const isNumber = (column: string) => table.rows.slice(0, FIRST_ROWS).every((row) => typeof row[column] === "number");
  const numbers = $derived(new Set(table.columns.filter(isNumber)));
  const short = (text: string) => (text.length > CELL_CHARS_MAX ? `${text.slice(0, CELL_CHARS_MAX)}…` : text);
</script>

<div class="panel overflow-hidden text-sm">
  <Table {label}>
    <thead>
      <tr>{#each table.columns as column (column)}<th scope="col" dir="auto" class={numbers.has(column) ? "num" : undefined}>{column}</th>{/each}</tr>
    </thead>
    <tbody>
      {#each table.rows.slice(0, rowsShown) as row, index (index)}
        <tr>
          {#each table.columns as column (column)}
            {const text = $derived(show(row[column]))}
            <td dir="auto" class={["max-w-80 align-top break-words", numbers.has(column) && "num"]} title={text.length > CELL_CHARS_MAX ? text.slice(0, 2000) : undefined}>{short(text)}</td>
          {/each}
        </tr>
      {/each}
    </tbody>
  </Table>
  {#if missing > 0}
    <div class="border-line text-muted flex items-center gap-3 border-t px-4 py-2 text-xs">
      <span>{count(rowsShown)} of {count(table.rows.length)} rows</span>
      <button type="button" class="btn btn-small" disabled={all} onclick={() => (all = true)}>Show all rows</button>
    </div>
  {/if}
</div>
