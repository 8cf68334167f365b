<script lang="ts">
  // Rate, calls without result and duration.
  import { push } from "svelte-spa-router";
  import { periodBetween } from "$lib/console/addresses";
  import { pointsOf, withoutResult } from "$lib/console/series";
  import { count, duration, percent, rate } from "$lib/format";
  import { withParams } from "$lib/query";
  import type { Tone } from "$lib/tone";
  import type { CallHistory, ClusterEvent } from "$lib/types";
  import Chart from "../../../components/Chart.svelte";

  let { history, events = [] }: { history: CallHistory; events?: ClusterEvent[] } = $props();

  const points = $derived(pointsOf(history));
  const times = $derived(points.map(({ at }) => at));
  const range = $derived<[number, number]>([times[0] ?? Date.parse(history.since), Date.parse(history.until)]);
  const marks = $derived(events.filter(({ kind }) => kind === "failover").map(({ at, subject }) => ({ at: Date.parse(at), text: `${subject} failed` })));
  const line = (label: string, tone: Tone, key: keyof (typeof points)[number], hasBars = false) => ({ label, tone, hasBars, values: points.map((point) => point[key]) });
  const { calls, p50_ms, p95_ms } = $derived(history.total);
  const causes = $derived((["failed", "refused", "cancelled"] as const).filter((cause) => (history.total[cause] ?? 0) > 0).map((cause) => `${count(history.total[cause])} ${cause}`));
  const charts = $derived([
    { title: "Calls", heading: "Calls per minute", value: count(calls), note: "calls in all", format: rate, series: [line("per minute", "accent", "perMinute", true)] },
    { title: "Without result", value: percent(calls > 0 ? withoutResult(history.total) / calls : null), note: causes.join(", "), format: percent, series: [line("share of calls", "warn", "withoutResult", true)] },
    { title: "Duration (p95)", value: duration(p95_ms), note: p50_ms ? `median ${duration(p50_ms)}` : "", format: duration, series: [line("p95", "warn", "p95"), line("p50", "accent", "p50")] },
  ]);
</script>

<div class="grid grid-cols-1 gap-4 lg:grid-cols-3">
  {#each charts as { title, heading, value, note, format, series } (title)}
    <section class="panel px-3 pt-3" aria-label={title}>
      <div class="flex items-baseline gap-2 px-1"><h2 class="eyebrow mr-auto shrink-0">{heading ?? title}</h2><span class="text-muted text-right text-xs lg:truncate" title={note}>{note}</span> <b class="shrink-0 text-xl font-semibold tabular-nums">{value}</b></div>
      <Chart label="{title} over time" {times} {range} {series} {format} {marks} onselect={(from, to) => push(withParams(periodBetween(from, to)))} />
    </section>
  {/each}
</div>
