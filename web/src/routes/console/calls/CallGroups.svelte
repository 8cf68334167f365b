<script lang="ts" module>
  const HEADINGS = { servers: "Server", tools: "Tool", clients: "Client", errors: "Error" };
  type Grouping = keyof typeof HEADINGS;

  export function isGrouping(name: string): name is Grouping {
    return Object.hasOwn(HEADINGS, name);
  }
</script>

<script lang="ts">
  import type { Query } from "$lib/api";
  import { clientHref, tabHref } from "$lib/console/addresses";
  import { isStandIn, nameText, UNKNOWN_CLIENT } from "$lib/console/names";
  import { count, duration, percent } from "$lib/format";
  import { param } from "$lib/query";
  import type { CallGroup, CallHistory } from "$lib/types";
  import Empty from "../../../components/Empty.svelte";
  import Sparkline from "../../../components/Sparkline.svelte";

  /** `within` has the conditions of the history that are not in the address. */
  let { history, by, within, rowsMax = Infinity }: { history: CallHistory; by: Grouping; within?: Query; rowsMax?: number } = $props();

  function textOf({ server, name }: CallGroup): string {
    return `${server && !within?.server ? `${nameText(server, "server")} · ` : ""}${nameText(name, HEADINGS[by].toLowerCase())}`;
  }
  /** No condition finds the calls of a name that stands for others, and requests without a server have no records. */
  function callsOf({ server, name, failed, refused }: CallGroup): string | undefined {
    if (by === "clients" && name === UNKNOWN_CLIENT) return clientHref(name);
    const outcome = refused ? "refused" : !failed ? "cancelled" : /^T\d{4}:/.test(name) ? "lost" : "tool_error";
    const own = { servers: { server: name }, tools: { server, tool: name }, clients: { client: name }, errors: { server, outcome } }[by];
    const client = String(within?.client ?? param("client"));
    return Object.values(own).some(isStandIn) || (client && isStandIn(client)) ? undefined : tabHref("calls", { ...within, ...own });
  }
</script>

{#if history[by].length === 0}
  <Empty title={by === "errors" ? "No errors in this period" : "No calls in this period"} />
{:else}
  <table class="table" aria-label="Calls by {HEADINGS[by].toLowerCase()}">
    <thead>
      <tr>
        <th scope="col">{HEADINGS[by]}</th><th scope="col" class="num">Calls</th><th scope="col" class="num">Without result</th><th scope="col" class="num max-md:hidden">Refused</th>
        <th scope="col" class="num max-md:hidden">Median</th><th scope="col" class="num">p95</th><th scope="col" class="num w-36 max-md:hidden">Trend</th>
      </tr>
    </thead>
    <tbody>
      {#each history[by].slice(0, rowsMax) as group (`${group.server}/${group.name}`)}
        {const { failed, refused, cancelled = 0 } = $derived(group)}
        <tr>
          <td class="wrap-anywhere"><a class="[&[href]]:hover:text-accent font-medium" href={callsOf(group)}>{textOf(group)}</a></td>
          <td class="num">{count(group.calls)}</td>
          <td class={["num", failed + refused + cancelled > 0 && "font-semibold"]} title="{count(failed)} failed, {count(refused)} refused, {count(cancelled)} cancelled">{percent((failed + refused + cancelled) / group.calls)}</td>
          <td class="num max-md:hidden">{count(group.refused)}</td>
          <td class="num max-md:hidden">{duration(group.p50_ms)}</td>
          <td class="num">{duration(group.p95_ms)}</td>
          <td class="max-md:hidden"><Sparkline values={group.trend} label="Calls over time" /></td>
        </tr>
      {/each}
    </tbody>
  </table>
{/if}
