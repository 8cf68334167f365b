<script lang="ts">
  // Rate, errors and duration.
  import { push } from "svelte-spa-router";
  import { periodBetween } from "$lib/console/addresses";
  import { pointsOf } from "$lib/console/series";
  import { count, duration, percent, rate } from "$lib/format";
  import { withParams } from "$lib/query";
  import type { Tone } from "$lib/tone";
  import type { CallHistory, ClusterEvent } from "$lib/types";
  import Chart from "../../../components/Chart.svelte";

  let { history, events = [] }: { history: CallHistory; events?: ClusterEvent[] } = $props();

  const points = $derived(pointsOf(history));
  const times = $derived(points.map(({ at }) => at));
  const marks = $derived(events.filter(({ severity }) => severity !== "info").map(({ at }) => Date.parse(at)));
  const line = (label: string, tone: Tone, key: keyof (typeof points)[number]) => ({ label, tone, values: points.map((point) => point[key]) });
  const { calls, failed, refused, p50_ms, p95_ms } = $derived(history.total);
  const charts = $derived([
    { title: "Calls", value: count(calls), note: refused > 0 ? `${count(refused)} refused` : "", format: rate, series: [line("per minute", "accent", "perMinute")] },
    { title: "Errors", value: percent(calls > 0 ? failed / calls : null), note: `${count(failed)} failed`, format: percent, series: [line("failed", "bad", "failedShare")] },
    { title: "Duration (p95)", value: duration(p95_ms), note: `median ${duration(p50_ms)}`, format: duration, series: [line("p95", "warn", "p95"), line("p50", "accent", "p50")] },
  ]);
</script>

<div class="grid grid-cols-1 gap-4 lg:grid-cols-3">
  {#each charts as { title, value, note, format, series } (title)}
    <section class="panel px-3 pt-3" aria-label={title}>
      <div class="flex items-baseline gap-2 px-1"><h2 class="eyebrow mr-auto">{title}</h2><span class="text-muted text-xs">{note}</span> <b class="text-xl font-semibold tabular-nums">{value}</b></div>
      <Chart label="{title} over time" {times} {series} {format} {marks} onselect={(from, to) => push(withParams(periodBetween(from, to)))} />
    </section>
  {/each}
</div>
