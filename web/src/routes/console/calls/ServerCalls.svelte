<script lang="ts">
  // The overview of one server, for its page in the registry.
  import { actorHref, tabHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { watchEvents, watchHistory } from "$lib/console/history.svelte";
  import { param } from "$lib/query";
  import Choice from "../../../components/Choice.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import Attention from "../Attention.svelte";
  import EventList from "../EventList.svelte";
  import Filter from "../Filter.svelte";
  import CallCharts from "./CallCharts.svelte";
  import CallGroups, { isGrouping } from "./CallGroups.svelte";

  let { name }: { name: string } = $props();

  const server = $derived(name);
  const history = watchHistory(() => ({ server }));
  const events = watchEvents(() => ({ subject: server, limit: 5 }));
  const warnings = $derived(cluster.warnings.filter(({ subject, code }) => subject === server && code !== "servers_offline"));
  const node = $derived(cluster.data?.servers.find(({ name }) => name === server)?.node);
  const top = $derived(param("top"));
</script>

{#if warnings.length > 0}<Attention {warnings} />{/if}
<div class="flex flex-wrap items-center gap-x-4 gap-y-2 text-sm">
  <Filter conditions={[]} />
  <a class="link" href={tabHref("calls", { server })}>Each call</a>
  {#if node}
    <a class="link" href="#/console/nodes/{cluster.nameOf(node)}">Runs on {cluster.nameOf(node)}</a>
    <a class="link" href={actorHref(`node/upstreams/${server}`, node)}>Actor</a>
  {/if}
</div>
<Loaded resource={history}>
  {#snippet children(data)}
    <CallCharts history={data} events={events.data?.items} />
    <div class="grid grid-cols-1 gap-4 xl:grid-cols-3">
      <section class="panel xl:col-span-2" aria-label="Worst first">
        <div class="panel-head"><h2>Worst first</h2><Choice name="top" label="Group by" texts={{ "": "By tool", clients: "By client", errors: "By error" }} /></div>
        <CallGroups history={data} by={isGrouping(top) ? top : "tools"} rowsMax={10} />
      </section>
      <section class="panel" aria-label="Events"><div class="panel-head"><h2>Events</h2></div><EventList events={events.data?.items ?? []} /></section>
    </div>
  {/snippet}
</Loaded>
