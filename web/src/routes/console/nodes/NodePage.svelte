<script lang="ts">
  import { get, withQuery } from "$lib/api";
  import { cluster } from "$lib/console/cluster.svelte";
  import { watchEvents } from "$lib/console/history.svelte";
  import { count, duration, size } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import type { NodeStatus } from "$lib/types";
  import Empty from "../../../components/Empty.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import Attention from "../Attention.svelte";
  import EventList from "../EventList.svelte";
  import ClusterMap from "../map/ClusterMap.svelte";
  import Features from "./Features.svelte";
  import NodeChecks from "./NodeChecks.svelte";
  import NodeLog from "./NodeLog.svelte";

  let { id: name }: { id: string } = $props();

  const node = $derived(cluster.nodes.find((node) => node.name === name));
  const figures = $derived(node?.figures);
  const isUp = $derived(node !== undefined && node.state !== "down");
  const events = watchEvents(() => ({ subject: name, limit: 5 }));
  const status = polled(10_000, async (signal) => (isUp ? get<NodeStatus>("/status", { node: name }, { signal }) : undefined));
  const tiles = $derived({
    Processor: node && cluster.cpuOf(node),
    Memory: size(figures?.memory_bytes),
    "Free disk space": size(figures?.disk_free_bytes),
    Actors: count(figures?.actors),
    Uptime: duration(figures?.uptime_ms),
    Version: status.data?.version ?? "–",
  });
</script>

<Loaded resource={cluster}>
  {#if !node}
    <Empty title="The cluster has no node {name}" />
  {:else}
    <header class="flex flex-wrap items-center gap-x-3 gap-y-1">
      <h2 class="text-base">{name}</h2><code class="text-muted mr-auto font-mono text-xs">{node.id}</code>
      <a class="btn btn-small" href={withQuery("#/console/calls", { node: node.id })}>Calls through {name}</a>
      <a class="btn btn-small" href={withQuery("#/console/actors", { view: "tree", node: node.id })}>Actors of {name}</a>
    </header>
    <Attention node={node.id} />
    <dl class="grid grid-cols-2 gap-3 sm:grid-cols-3 xl:grid-cols-6">
      {#each Object.entries(tiles) as [term, value] (term)}
        <div class="panel px-4 py-3"><dt class="eyebrow">{term}</dt><dd class="mt-1 text-xl font-semibold tabular-nums">{value}</dd></div>
      {/each}
    </dl>
    <ClusterMap emphasised={name} />
    <section class="panel" aria-label="Events"><div class="panel-head"><h2>Events</h2></div><EventList events={events.data?.items ?? []} /></section>
    {#if !session.may("admin")}
      <p class="text-muted text-sm">The log and the checks of a node need the administrator role, because they can quote the arguments and addresses of servers.</p>
    {:else if isUp}
      <NodeLog node={name} />
      <NodeChecks node={name} unreadable={status.data?.unreadable_records ?? []} onremoved={status.read} />
    {/if}
    {#if status.data && node.is_self}<Features node={status.data} />{/if}
  {/if}
</Loaded>
