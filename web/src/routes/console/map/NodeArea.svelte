<script lang="ts">
  // One node on the map: what it is, what it receives, and its servers.
  import ArrowDown from "@lucide/svelte/icons/arrow-down";
  import Network from "@lucide/svelte/icons/network";
  import { withQuery } from "$lib/api";
  import { cluster } from "$lib/console/cluster.svelte";
  import type { Area, Link } from "$lib/console/map/model";
  import { count, micros, plural, size } from "$lib/format";
  import { withParams } from "$lib/query";
  import StatusBadge from "../../../components/StatusBadge.svelte";
  import MarkList, { type ListSettings } from "./MarkList.svelte";

  let { area, links, list, isSelected }: { area: Area; links: Link[]; list: ListSettings; isSelected: boolean } = $props();

  const { figures, report } = $derived(area);
  const counts = $derived(
    [
      figures?.sessions && plural(figures.sessions, "session"),
      figures?.conversations && plural(figures.conversations, "conversation"),
      area.personalProcesses && plural(area.personalProcesses, "personal process", "personal processes"),
    ].filter(Boolean),
  );
  const peerOf = ({ from, to }: Link) => cluster.nameOf(from === area.id ? to : from);
  const cut = $derived(links.filter(({ state }) => state === "cut").map(peerOf));
  const point = () => list.onpoint({ kind: "node", name: area.name });
  const leave = () => list.onpoint(null);
</script>

<section class={["flex flex-col rounded-2xl border shadow-sm", area.state === "down" ? "border-bad bg-sunken border-dashed" : isSelected ? "border-accent bg-surface" : "border-line-strong/50 bg-surface"]} aria-label="Node {area.name}" data-anchor="node {area.id}">
  <div class={["border-line relative z-20 rounded-t-2xl border-b px-3 py-2", area.state === "down" ? "bg-sunken" : "bg-raised"]}>
    <div class="flex flex-wrap items-center gap-x-2">
      <h3 class="min-w-0 truncate text-base font-semibold">
        <a class="hover:text-accent" href="#{withParams({ mark: `node:${area.name}` })}" aria-current={isSelected ? "true" : undefined} onpointerenter={point} onpointerleave={leave} onfocus={point} onblur={leave}>{area.name}</a>
      </h3>
      {#if cluster.several}<span class={["text-xs", area.is_leader ? "text-accent font-semibold" : "text-muted"]}>{area.role}</span>{/if}
      {#if area.zone}<span class="text-muted truncate text-xs">· {area.zone}</span>{/if}
      <span class="ml-auto"><StatusBadge status={area.is_drained ? "drained" : area.state} bare /></span>
    </div>
    <div class="text-muted flex min-h-6 flex-wrap items-center justify-between gap-x-2 text-xs tabular-nums">
      <span>{figures ? `CPU ${cluster.cpuOf(area)} · ${size(figures.memory_bytes)}` : "Load unknown"}</span>
      {#if report}
        <a class={["inline-flex h-6 items-center gap-1 rounded-md hover:underline", report.internal_problems > 0 && "bg-warn-soft text-warn px-1.5 font-semibold"]} href={withQuery("#/console/actors", { view: "tree", node: area.id })} aria-label="{plural(report.internal_actors, 'internal actor')} of {area.name}{report.internal_problems > 0 ? `, ${report.internal_problems} with a problem` : ''}">
          <Network class="size-3.5" aria-hidden="true" />{report.internal_problems > 0 ? `${report.internal_problems} with a problem` : `${count(report.internal_actors)} internal`}
        </a>
      {/if}
    </div>
    {#if report?.models?.length}<p class="text-muted truncate text-xs" title={report.models.join(", ")}>{plural(report.models.length, "model")}: {report.models.join(", ")}</p>{/if}
    {#if cut.length > 0 && area.state !== "down"}<p class={["text-bad text-xs font-medium", !list.isCompact && "md:sr-only"]}>No link to {cut.join(", ")}</p>{/if}
    {#if !list.isCompact && links.some(({ state }) => state === "up")}
      <p class="text-muted text-xs md:sr-only">Round trip to {links.flatMap((link) => (link.state === "up" ? `${peerOf(link)} ${micros(link.roundTripUs)}` : [])).join(", ")}</p>
    {/if}
  </div>
  <div class={["flex flex-1 flex-col items-center gap-2 px-3 pt-2 pb-3", !list.isCompact && "md:gap-32 md:pt-4 md:pb-5"]}>
    <p class={["text-2xs bg-surface relative z-20 flex flex-wrap items-center justify-center gap-x-1 rounded-xl border px-2.5 py-0.5 tabular-nums", area.calls > 0 ? "border-accent text-accent" : "border-line text-muted"]} data-anchor="entry {area.id}">
      <ArrowDown class="size-3" aria-hidden="true" /><b class="font-semibold">{figures || area.calls > 0 ? `${plural(area.calls, "call")} in` : "unknown"}</b>
      {#each counts as text (text)}<span class="text-muted">· {text}</span>{/each}
    </p>
    <MarkList marks={area.marks} {list} limit={list.isCompact ? 6 : 18} />
  </div>
</section>
