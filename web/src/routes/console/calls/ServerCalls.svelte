<script lang="ts">
  // The overview of one server, for its page in the registry.
  import { actorHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { watchEvents, watchHistory } from "$lib/console/history.svelte";
  import { param } from "$lib/query";
  import Loaded from "../../../components/Loaded.svelte";
  import EventList from "../EventList.svelte";
  import Filter from "../Filter.svelte";
  import CallCharts from "./CallCharts.svelte";
  import CallList from "./CallList.svelte";
  import WorstFirst from "./WorstFirst.svelte";

  let { name }: { name: string } = $props();

  /** Warnings and records do not time a call alike. */
  const MARGIN_MS = 60_000;
  const server = $derived(name);
  const history = watchHistory(() => ({ server }));
  const events = watchEvents(() => ({ subject: server, limit: 5 }));
  const node = $derived(cluster.servers.get(server)?.node);
  const tool = $derived(param("tool") || undefined);
  const hasCalls = $derived((history.data?.total.calls ?? 0) > 0);
  const failingSince = $derived.by(() => {
    const warnings = cluster.warnings.filter((warning) => warning.code === "calls_failing" && warning.subject === server && (!tool || (warning.tool ?? tool) === tool));
    const times = warnings.flatMap(({ since }) => (since ? Date.parse(since) : []));
    return times.length > 0 ? new Date(Math.min(...times) - MARGIN_MS).toISOString() : undefined;
  });
</script>

<div class="flex flex-wrap items-center gap-x-4 gap-y-2 text-sm">
  <Filter conditions={["tool"]} />
  {#if node}
    <a class="link" href="#/console/nodes/{cluster.nameOf(node)}">Runs on {cluster.nameOf(node)}</a>
    <a class="link" href={actorHref(`node/upstreams/${server}`, node)}>Actor</a>
  {/if}
</div>
{#if hasCalls || history.error}<Loaded resource={history}>{#snippet children(data)}<CallCharts history={data} events={events.data?.items} />{/snippet}</Loaded>{/if}
<div class="grid grid-cols-1 items-start gap-4 xl:grid-cols-3">
  {#if hasCalls}<WorstFirst history={history.data} {server} />{/if}
  <section class="panel xl:col-start-3 xl:row-span-2 xl:row-start-1" aria-label="Events"><div class="panel-head"><h2>Events</h2></div><EventList events={events.data?.items ?? []} /></section>
  <div class="panel overflow-hidden xl:col-span-2"><CallList conditions={{ server, tool }} {failingSince} limit={5} /></div>
</div>
