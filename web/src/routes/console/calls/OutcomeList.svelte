<script lang="ts">
  // Success rates of tools. The router uses them to choose between tools that fit about equally well.
  import GraduationCap from "@lucide/svelte/icons/graduation-cap";
  import { del, get } from "$lib/api";
  import { moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import { type Sort, type SortKey, sorted } from "$lib/sort";
  import type { ToolOutcomes } from "$lib/types";
  import Confirm from "../../../components/Confirm.svelte";
  import Empty from "../../../components/Empty.svelte";
  import Pending from "../../../components/Pending.svelte";
  import SortHead from "../../../components/SortHead.svelte";
  import Table from "../../../components/Table.svelte";

  const REFRESH_MS = 5000;
  const outcomes = polled(REFRESH_MS, (signal) => get<{ items: ToolOutcomes[] }>("/tools/outcomes", undefined, { signal }));
  let sort = $state<Sort>({ column: "last_at", descending: true });
  /** The tool whose success rate is about to be reset, or all tools. */
  let forgetting = $state<ToolOutcomes | "all" | null>(null);

  const rows = $derived(sorted(outcomes.data?.items ?? [], (row) => row[sort.column as keyof ToolOutcomes] as SortKey, sort.descending));

  async function forget(what: ToolOutcomes | "all") {
    await del(what === "all" ? "/tools/outcomes" : `/tools/outcomes?${new URLSearchParams({ server: what.server, tool: what.tool })}`);
    outcomes.read();
  }
  /** Counts halve every fortnight, so they are seldom whole. */
  const times = (value: number) => value.toLocaleString("en", { maximumFractionDigits: 1 });
</script>

{#if !outcomes.data}
  <Pending error={outcomes.error} again={outcomes.read} />
{:else if rows.length === 0}
  <div class="panel">
    <Empty title="No success rates yet" icon={GraduationCap}>This page shows how often each tool answered questions successfully. If several tools suit a question equally well, Troupe chooses the most successful one.</Empty>
  </div>
{:else}
  <section class="panel" aria-label="Tool success rates">
    <div class="panel-head">
      <h2>Tool success rates</h2>
      {#if session.may("admin")}<button type="button" class="btn btn-small" onclick={() => (forgetting = "all")}>Reset all success rates</button>{/if}
    </div>
    <p class="text-muted px-4 pb-3 text-sm">If several tools suit a question equally well, Troupe chooses the most successful one. Older calls count less; after two weeks, a call counts half.</p>
    <Table label="Tool success rates">
      <thead>
        <tr>
          <SortHead column="tool" text="Tool" bind:sort />
          <SortHead column="server" text="Server" bind:sort />
          <SortHead column="succeeded" text="Answered" number bind:sort />
          <SortHead column="failed" text="Failed" number bind:sort />
          <SortHead column="corrected" text="Corrected by user" number title="Calls after which the user asked for something else" bind:sort />
          <SortHead column="standing" text="Score" number title="From -1 (avoided) to 1 (preferred)" bind:sort />
          <SortHead column="last_at" text="Last call" number bind:sort />
          {#if session.may("admin")}<th scope="col"><span class="sr-only">Actions</span></th>{/if}
        </tr>
      </thead>
      <tbody>
        {#each rows as row (`${row.server}/${row.tool}`)}
          <tr>
            <td class="font-mono text-xs">{row.tool}</td>
            <td><a class="link" href="#/registry/servers/{encodeURIComponent(row.server)}">{row.server}</a></td>
            <td class="num">{times(row.succeeded)}</td>
            <td class="num">{times(row.failed)}</td>
            <td class="num">{times(row.corrected)}</td>
            <td class="num">{row.standing.toFixed(2)}</td>
            <td class="num text-muted whitespace-nowrap">{moment(row.last_at)}</td>
            {#if session.may("admin")}
              <td class="text-right"><button type="button" class="btn btn-small" aria-label="Reset the success rate of {row.tool} on {row.server}" onclick={() => (forgetting = row)}>Reset</button></td>
            {/if}
          </tr>
        {/each}
      </tbody>
    </Table>
  </section>
{/if}

{#if forgetting}
  {const what = $derived(forgetting)}
  <Confirm title={what === "all" ? "Reset all success rates?" : `Reset the success rate of ${what.tool}?`} action="Reset" onconfirm={() => forget(what)} onclose={() => (forgetting = null)}>
    <p>Earlier calls of {what === "all" ? "all tools" : "this tool"} will no longer influence which tool Troupe chooses.</p>
  </Confirm>
{/if}
