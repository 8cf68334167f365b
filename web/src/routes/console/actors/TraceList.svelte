<script lang="ts">
  import Waypoints from "@lucide/svelte/icons/waypoints";
  import { link } from "svelte-spa-router";
  import { get } from "$lib/api";
  import { now } from "$lib/clock.svelte";
  import { cluster } from "$lib/console/cluster.svelte";
  import { ago, count, micros } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { param, setParams } from "$lib/query";
  import { scrollable } from "$lib/scrollable";
  import type { Page, TraceSummary } from "$lib/types";
  import Empty from "../../../components/Empty.svelte";
  import Loading from "../../../components/Loading.svelte";
  import Problem from "../../../components/Problem.svelte";
  import QuerySearch from "../../../components/QuerySearch.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";

  const REFRESH_MS = 3000;
  const SHOWN_MAX = 100;
  let following = $state(true);

  const traces = polled(
    () => (following ? REFRESH_MS : null),
    async (signal) => (await get<Page<TraceSummary>>("/traces", { limit: param("failed") ? 500 : SHOWN_MAX, search: param("search"), node: param("node") }, { signal })).items,
  );
  const found = $derived((traces.data ?? []).filter((trace) => trace.failed || !param("failed")).slice(0, SHOWN_MAX));
  const longest = $derived(Math.max(1, ...found.map((trace) => trace.duration_us)));

  /** Logarithmic, because durations range from microseconds to seconds. */
  function share(us: number): number {
    return Math.log1p(us) / Math.log1p(longest);
  }
</script>

<section class="panel" aria-label="Traces">
  <div class="panel-head">
    <QuerySearch label="Filter by title or correlation ID" />
    <label class="flex items-center gap-2 text-sm"><input type="checkbox" checked={param("failed") !== ""} onchange={({ currentTarget }) => setParams({ failed: currentTarget.checked || "" })} />Only failed traces</label>
    <span class="text-muted text-xs">the latest requests, newest first</span>
    <button type="button" class="btn ml-auto" onclick={() => (following = !following)}>{following ? "Pause updates" : "Resume updates"}</button>
  </div>
  {#if traces.error && !traces.data}
    <div class="p-4"><Problem error={traces.error} again={traces.read} /></div>
  {:else if !traces.data}
    <Loading />
  {:else if found.length === 0}
    <Empty title="No matching traces" icon={Waypoints}>Every request creates a trace: what each actor did, and how long it took.</Empty>
  {:else}
    <div class="scroll-x" {@attach scrollable("Traces")}>
      <table class="table">
        <caption class="sr-only">Traces, newest first</caption>
        <thead><tr><th scope="col">Request</th><th scope="col">Outcome</th><th scope="col" class="num">Steps</th><th scope="col" class="num">Duration</th><th scope="col" class="hidden w-1/4 md:table-cell"><span class="sr-only">Duration relative to the longest trace</span></th><th scope="col" class="num">Started</th></tr></thead>
        <tbody>
          {#each found as trace (trace.correlation_id)}
            <tr>
              <td class="min-w-52">
                <a class="hover:text-accent font-medium" href="/console/traces/{trace.correlation_id}" use:link>{trace.title}</a>
                <span class="text-faint block text-xs"><span class="font-mono">{trace.correlation_id.slice(0, 16)}</span>{#if cluster.several}{" on "}{(trace.nodes ?? []).map((node) => cluster.nameOf(node)).join(", ")}{/if}</span>
              </td>
              <td><StatusBadge status={trace.failed ? "failed" : "done"} bare /></td>
              <td class="num">{count(trace.spans)}</td>
              <td class="num whitespace-nowrap">{micros(trace.duration_us)}</td>
              <td class="hidden md:table-cell"><span class="bg-line block h-1.5 overflow-hidden rounded-full" aria-hidden="true"><span class={["block h-full rounded-full", trace.failed ? "bg-bad" : "bg-accent"]} style:width="{share(trace.duration_us) * 100}%"></span></span></td>
              <td class="num text-muted whitespace-nowrap">{ago(trace.started_at, now())}</td>
            </tr>
          {/each}
        </tbody>
      </table>
    </div>
  {/if}
</section>
