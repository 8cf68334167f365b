<script lang="ts">
  import { tabHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { watchEvents, watchHistory } from "$lib/console/history.svelte";
  import { param } from "$lib/query";
  import Choice from "../../components/Choice.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import Attention from "./Attention.svelte";
  import CallCharts from "./calls/CallCharts.svelte";
  import CallGroups, { isGrouping } from "./calls/CallGroups.svelte";
  import EventList from "./EventList.svelte";
  import Filter from "./Filter.svelte";
  import NodeMap from "./nodes/NodeMap.svelte";

  const EVENTS_SHOWN = 5;
  const history = watchHistory();
  const events = watchEvents(() => ({}));
  const top = $derived(param("top"));
</script>

<Attention warnings={cluster.warnings} />
<Filter />
<Loaded resource={history}>{#snippet children(data)}<CallCharts history={data} events={events.data?.items} />{/snippet}</Loaded>
<div class="grid grid-cols-1 gap-4 xl:grid-cols-3">
  <div class="xl:col-span-2"><NodeMap calls={history.data?.servers} /></div>
  <section class="panel" aria-label="Latest events">
    <div class="panel-head"><h2>Events</h2><a class="link ml-auto text-xs" href={tabHref("events")}>All events</a></div>
    <Loaded resource={events}>{#snippet children({ items })}<EventList events={items.slice(0, EVENTS_SHOWN)} />{/snippet}</Loaded>
  </section>
</div>
{#if history.data}
  <section class="panel" aria-label="Worst first">
    <div class="panel-head"><h2>Worst first</h2><Choice name="top" label="Group by" texts={{ "": "Servers", tools: "Tools", clients: "Clients", errors: "Errors" }} /></div>
    <CallGroups history={history.data} by={isGrouping(top) ? top : "servers"} rowsMax={10} />
  </section>
{/if}
