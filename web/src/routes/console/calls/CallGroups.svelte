<script lang="ts" module>
  const HEADINGS = { servers: "Server", tools: "Tool", clients: "Client", errors: "Error" };
  type Grouping = keyof typeof HEADINGS;

  export function isGrouping(name: string): name is Grouping {
    return Object.hasOwn(HEADINGS, name);
  }
</script>

<script lang="ts">
  import { tabHref } from "$lib/console/addresses";
  import { count, duration, percent } from "$lib/format";
  import type { CallGroup, CallHistory } from "$lib/types";
  import Empty from "../../../components/Empty.svelte";
  import Sparkline from "../../../components/Sparkline.svelte";

  let { history, by, rowsMax = Infinity }: { history: CallHistory; by: Grouping; rowsMax?: number } = $props();

  /** Names that had no room in the history. */
  const OTHER = "_other";

  function textOf({ server, name }: CallGroup): string {
    return `${server && `${server} · `}${name === OTHER ? `other ${by}` : name || "resources and prompts"}`;
  }
  function callsOf({ server, name, failed, refused }: CallGroup): string {
    const exact = name === OTHER ? "" : name;
    const outcome = refused ? "refused" : !failed ? "cancelled" : /^T\d{4}:/.test(name) ? "lost" : "tool_error";
    return tabHref("calls", { servers: { server: exact }, tools: { server, tool: exact }, clients: { client: exact }, errors: { server, outcome } }[by]);
  }
</script>

{#if history[by].length === 0}
  <Empty title={by === "errors" ? "No errors in this period" : "No calls in this period"} />
{:else}
  <table class="table" aria-label="Calls by {HEADINGS[by].toLowerCase()}">
    <thead>
      <tr>
        <th scope="col">{HEADINGS[by]}</th><th scope="col" class="num">Calls</th><th scope="col" class="num">Failed</th><th scope="col" class="num max-md:hidden">Refused</th>
        <th scope="col" class="num max-md:hidden">Median</th><th scope="col" class="num">p95</th><th scope="col" class="w-36 max-md:hidden">Trend</th>
      </tr>
    </thead>
    <tbody>
      {#each history[by].slice(0, rowsMax) as group (`${group.server}/${group.name}`)}
        <tr>
          <td class="wrap-anywhere"><a class="hover:text-accent font-medium" href={callsOf(group)}>{textOf(group)}</a></td>
          <td class="num">{count(group.calls)}</td>
          <td class={["num", group.failed > 0 && "text-bad font-semibold"]} title={count(group.failed)}>{percent(group.failed / group.calls)}</td>
          <td class="num max-md:hidden">{count(group.refused)}</td>
          <td class="num max-md:hidden">{duration(group.p50_ms)}</td>
          <td class="num">{duration(group.p95_ms)}</td>
          <td class="max-md:hidden"><Sparkline values={group.trend} label="Calls over time" /></td>
        </tr>
      {/each}
    </tbody>
  </table>
{/if}
