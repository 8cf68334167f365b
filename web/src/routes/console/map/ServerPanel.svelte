<script lang="ts">
  // A server's actors, and what they are doing.
  import { statusOf } from "$lib/access/calls";
  import { get } from "$lib/api";
  import { actorHref, callHref, serverHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import type { MapModel } from "$lib/console/map/model";
  import { duration, plural, rate } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import type { ActorSummary, CallRecordPage } from "$lib/types";
  import Loaded from "../../../components/Loaded.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";
  import MoveServer from "../../registry/placement/MoveServer.svelte";
  import ActorState from "../actors/ActorState.svelte";
  import FlowList from "./FlowList.svelte";
  import PanelPart from "./PanelPart.svelte";
  import SidePanel from "./SidePanel.svelte";

  let props: { name: string; model: MapModel } = $props();

  const ROWS_MAX = 6;
  const { name, model } = $derived(props);
  let isMoving = $state(false);

  const marks = $derived([...model.areas.flatMap(({ marks }) => marks), ...model.outside].filter(({ server }) => server === name));
  const nodes = $derived(marks.flatMap(({ node }) => (node ? cluster.nameOf(node) : [])));
  const warnings = $derived(cluster.warnings.filter(({ subject }) => subject === name));
  const summary = polled(2_000, (signal) => get<ActorSummary>("/actors/summary", { kind: "upstream", search: `upstreams/${name}` }, { signal }));
  const calls = polled(2_000, (signal) => get<CallRecordPage>("/call-history/calls", { server: name, limit: ROWS_MAX }, { signal }));
  /** Other nodes have an actor that only forwards to the process. */
  const actors = $derived((summary.data?.actors ?? []).filter(({ server, status, node, path }) => server === name && status !== "stopped" && (path.includes("@") || marks.some((mark) => !mark.node || mark.node === node))));
</script>

<SidePanel title={name} status={marks[0]?.status ?? "unknown"}>
  {#each warnings as { title, reason, severity }, index (index)}
    <p class={["px-4 py-3 text-xs wrap-anywhere", severity === "error" ? "bg-bad-soft" : "bg-warn-soft"]}><b class="block font-semibold">{title}</b> {reason}</p>
  {/each}
  <PanelPart title={actors.length > 1 ? "Actors" : "Actor"}>
    <ul class="text-xs">
      {#each actors.slice(0, ROWS_MAX) as actor (`${actor.node} ${actor.id}`)}
        <li class="flex items-center gap-2">
          <a class="link mr-auto truncate py-1" href={actorHref(actor.path, actor.node)}>{actor.path.split("/").at(-1)} on {cluster.nameOf(actor.node)}</a>
          {#if actor.restarts > 0}<span class="text-warn shrink-0">{plural(actor.restarts, "restart")}</span>{/if}
          {#if actor.per_second}<span class="text-muted shrink-0 tabular-nums">{rate(actor.per_second)}/s</span>{/if}
          <ActorState {actor} bare hasLink={false} />
        </li>
      {:else}
        <li class="text-muted">{summary.data ? "No reachable node has an actor for this server." : "Loading …"}</li>
      {/each}
      {#if actors.length > ROWS_MAX}<li class="text-muted">and {actors.length - ROWS_MAX} more</li>{/if}
    </ul>
  </PanelPart>
  <PanelPart title="Latest calls">
    <Loaded resource={calls}>
      {#snippet children({ items })}
        <ul class="text-xs">
          {#each items as call (call.id)}
            <li class="flex items-center gap-2"><a class="link mr-auto truncate py-1" href={callHref(call.id)}>{call.name ?? call.method}</a> <StatusBadge status={statusOf(call)} bare /> <span class="w-14 shrink-0 text-right tabular-nums">{duration(call.duration_us / 1000)}</span></li>
          {:else}
            <li class="text-muted">None</li>
          {/each}
        </ul>
      {/snippet}
    </Loaded>
  </PanelPart>
  <PanelPart title="Last minute, by receiving node"><FlowList flows={model.flows.filter(({ server }) => server === name)} nameOf={({ node }) => cluster.nameOf(node)} /></PanelPart>
  {#snippet actions()}
    <a class="btn btn-small" href={serverHref(name)}>Open server</a>
    {#if nodes.length > 0 && cluster.several && session.may("admin")}<button type="button" class="btn btn-small" onclick={() => (isMoving = true)}>Move</button>{/if}
  {/snippet}
</SidePanel>
{#if isMoving}<MoveServer {name} {nodes} onmoved={summary.read} onclose={() => (isMoving = false)} />{/if}
