<script lang="ts">
  // How long things took: bars over a logarithmic axis of time.
  import { count, micros, plural } from "$lib/format";
  import type { HistogramBar, Latency } from "$lib/types";

  let { title, bars, latency }: { title: string; bars: HistogramBar[]; latency: Latency } = $props();

  const HEIGHT = 72;
  const COLUMNS_MIN = 14;
  const top = $derived(Math.max(1, ...bars.map((bar) => bar.count)));
  const used = $derived.by(() => {
    const first = bars.findIndex((bar) => bar.count > 0);
    const last = bars.findLastIndex((bar) => bar.count > 0);
    return first < 0 ? [] : bars.slice(Math.max(0, first - 1), last + 2);
  });
  // A few bars stay narrow instead of filling the width.
  const columns = $derived(Math.max(COLUMNS_MIN, used.length));
</script>

<figure>
  <figcaption class="flex flex-wrap items-baseline justify-between gap-x-3 text-sm">
    <span class="font-medium">{title}</span>
    <span class="text-muted text-xs tabular-nums">p50 {micros(latency.p50_us)} · p95 {micros(latency.p95_us)} · p99 {micros(latency.p99_us)} · max {micros(latency.max_us)}</span>
  </figcaption>
  {#if used.length > 0}
    <svg viewBox="0 0 {columns * 10} {HEIGHT}" preserveAspectRatio="none" class="mt-2 h-20 w-full" role="img" aria-label="{title}: {plural(latency.count, 'measurement')}, median {micros(latency.p50_us)}">
      {#each used as bar, index (index)}
        {const height = $derived(bar.count === 0 ? 0 : Math.max(1.5, (bar.count / top) * HEIGHT))}
        <rect x={index * 10 + 0.75} y={HEIGHT - height} width="8.5" {height} rx="1" class="fill-accent"><title>Up to {micros(bar.up_to_us)}: {count(bar.count)}</title></rect>
      {/each}
    </svg>
    <div class="text-faint mt-1 flex min-w-32 justify-between gap-3 text-xs whitespace-nowrap tabular-nums" style:width="{(used.length / columns) * 100}%"><span>{micros(used[0]?.up_to_us)}</span><span>{micros(used.at(-1)?.up_to_us)}</span></div>
  {:else}
    <p class="text-muted py-6 text-center text-sm">No measurements yet</p>
  {/if}
</figure>
