<script lang="ts">
  import { get, withQuery } from "$lib/api";
  import { cluster } from "$lib/console/cluster.svelte";
  import type { Area, MapModel } from "$lib/console/map/model";
  import { micros } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import type { ClusterStatus } from "$lib/types";
  import NodeActions from "../nodes/NodeActions.svelte";
  import FlowList from "./FlowList.svelte";
  import PanelPart from "./PanelPart.svelte";
  import SidePanel from "./SidePanel.svelte";

  let { area, model }: { area: Area; model: MapModel } = $props();

  const status = polled(2_000, (signal) => get<ClusterStatus>("/cluster", undefined, { signal }));
  const member = $derived(status.data?.members.find(({ id }) => id === area.id));
  const links = $derived(model.links.filter(({ from, to }) => from === area.id || to === area.id));
</script>

<SidePanel title={area.name} status={area.is_drained ? "drained" : area.state}>
  {#if links.length > 0}
    <PanelPart title="Links">
      <ul class="space-y-0.5 text-xs">
        {#each links as { key, from, to, state, roundTripUs } (key)}
          <li class="flex justify-between gap-2 tabular-nums">{cluster.nameOf(from === area.id ? to : from)} <b class={["font-semibold", state === "cut" && "text-bad"]}>{state === "up" ? micros(roundTripUs) : state}</b></li>
        {/each}
      </ul>
    </PanelPart>
  {/if}
  {#if area.report?.models?.length}
    <PanelPart title="Models">
      <ul class="space-y-0.5 text-xs">
        {#each area.report.models as name (name)}<li><a class="text-accent hover:underline" href={withQuery("#/console/actors", { view: "table", node: area.id, search: `node/models/${name}` })}>{name}</a></li>{/each}
      </ul>
    </PanelPart>
  {/if}
  <PanelPart title="Calls received in the last minute"><FlowList flows={model.flows.filter(({ node }) => node === area.id)} nameOf={({ server }) => server} /></PanelPart>
  {#snippet actions()}
    <a class="btn btn-small" href="#/console/nodes/{area.name}">Open node</a>
    <a class="btn btn-small" href={withQuery("#/console/actors", { view: "tree", node: area.id })}>Supervision tree</a>
    {#if member && cluster.several}<NodeActions {member} ondone={status.read} hasDrainButton />{/if}
  {/snippet}
</SidePanel>
