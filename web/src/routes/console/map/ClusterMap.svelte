<script lang="ts">
  // The live map of the cluster. The selection is part of the address, and opens a panel beside the map.
  import { get } from "$lib/api";
  import { cluster } from "$lib/console/cluster.svelte";
  import { modelOf, selectionOf } from "$lib/console/map/model";
  import { polled } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import type { ClusterMap } from "$lib/types";
  import Loaded from "../../../components/Loaded.svelte";
  import MapCanvas from "./MapCanvas.svelte";
  import NodePanel from "./NodePanel.svelte";
  import Rebalance from "./Rebalance.svelte";
  import ServerPanel from "./ServerPanel.svelte";

  /** The name of the node whose links and traffic stand out while nothing is selected. */
  let { emphasised }: { emphasised?: string } = $props();

  const map = polled(1_000, (signal) => get<ClusterMap>("/cluster/map", undefined, { signal }));
  const model = $derived(map.data && cluster.data && modelOf(cluster.data, map.data));
  const selected = $derived(selectionOf(param("mark")));
  const area = $derived(selected?.kind === "node" ? model?.areas.find(({ name }) => name === selected.name) : undefined);
  const server = $derived(selected?.kind === "server" && cluster.servers.has(selected.name) ? selected.name : undefined);
</script>

<div class={["grid grid-cols-1 items-start gap-4", (area || server) && "xl:grid-cols-[minmax(0,1fr)_22rem]"]}>
  <section class="panel" aria-label="Cluster map">
    <div class="panel-head">
      <h2 class="mr-auto">Cluster map</h2>
      {#if cluster.several}<Rebalance />{/if}
    </div>
    <Loaded resource={map}>
      {#snippet children({ other_calls, traffic_since })}
        {#if model}<MapCanvas {model} selected={selected ?? (emphasised ? { kind: "node", name: emphasised } : null)} otherCalls={other_calls} since={traffic_since} />{/if}
      {/snippet}
    </Loaded>
  </section>
  {#if model && area}
    {#key area.id}<NodePanel {area} {model} />{/key}
  {:else if model && server}
    {#key server}<ServerPanel name={server} {model} />{/key}
  {/if}
</div>
