<script lang="ts">
  import { tabHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { watchEvents, watchHistory } from "$lib/console/history.svelte";
  import type { ClusterEvent } from "$lib/types";
  import Loaded from "../../components/Loaded.svelte";
  import FirstSteps from "../start/FirstSteps.svelte";
  import Attention from "./Attention.svelte";
  import CallCharts from "./calls/CallCharts.svelte";
  import WorstFirst from "./calls/WorstFirst.svelte";
  import EventList from "./EventList.svelte";
  import Filter from "./Filter.svelte";
  import ClusterMap from "./map/ClusterMap.svelte";

  const EVENTS_SHOWN = 5;
  const history = watchHistory();
  const events = watchEvents(() => ({}));
  /** Then the figures come before the map and the first steps. */
  const hasFaults = $derived(cluster.warnings.some(({ id }) => id));

  /** A warning above says the same. Events about refused clients have no subject. */
  function isRepeated({ kind, severity, subject }: ClusterEvent): boolean {
    if (severity === "info") return false;
    if (kind === "node") return cluster.warnings.some(({ node }) => cluster.nameOf(node) === subject);
    return kind === "server" && cluster.warnings.some((warning) => (subject ? warning.subject === subject : warning.scope === "client"));
  }
</script>

<Attention />
{#if !hasFaults}<FirstSteps />{/if}
<div class="flex flex-col gap-4">
  <div class={[hasFaults && "order-last"]}><ClusterMap /></div>
  <Filter />
  <Loaded resource={history}>{#snippet children(data)}<CallCharts history={data} events={events.data?.items} />{/snippet}</Loaded>
  <div class="grid grid-cols-1 items-start gap-4 xl:grid-cols-3">
    <WorstFirst history={history.data} />
    <section class="panel" aria-label="Latest events">
      <div class="panel-head"><h2>Events</h2><a class="link ml-auto text-xs" href={tabHref("events")}>All events</a></div>
      <Loaded resource={events}>{#snippet children({ items })}<EventList events={items.filter((event) => !isRepeated(event)).slice(0, EVENTS_SHOWN)} />{/snippet}</Loaded>
    </section>
  </div>
</div>
{#if hasFaults}<FirstSteps />{/if}
