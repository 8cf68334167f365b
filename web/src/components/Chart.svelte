<script lang="ts">
  // Values over time. All charts of a page share one cursor. The drawing library is a chunk of its own.
  import { untrack } from "svelte";
  import { MediaQuery } from "svelte/reactivity";
  import type UPlot from "uplot";
  import { theme } from "$lib/theme.svelte";
  import { type Tone, TONES } from "$lib/tone";

  type Props = {
    label: string;
    /** The start of each step. */
    times: number[];
    range: [fromMs: number, toMs: number];
    series: { label: string; tone: Tone; hasBars: boolean; values: (number | null)[] }[];
    format: (value: number | null) => string;
    /** Events, newest first. */
    marks: { at: number; text: string }[];
    /** A part of the time axis was dragged over. */
    onselect: (fromMs: number, toMs: number) => void;
  };
  let { label, times, range, series, format, marks, onselect }: Props = $props();

  const HEIGHT_PX = 130;
  const DRAG_PX_MIN = 5;
  const MARK_TEXT_PX = 130;
  const DAY_MS = 86_400_000;
  const isSystemDark = new MediaQuery("prefers-color-scheme: dark");
  let host: HTMLDivElement;
  let width = $state(0);
  let library = $state.raw<typeof UPlot>();
  let chart = $state.raw<UPlot>();
  let pointed = $state<number | null>(null);

  void Promise.all([import("uplot"), import("uplot/dist/uPlot.min.css")]).then(([module]) => (library = module.default));
  $effect(() => {
    theme.current;
    isSystemDark.current;
    if (!library || width === 0) return;
    const drawn = new library(untrack(options), undefined, host);
    chart = drawn;
    return () => drawn.destroy();
  });
  $effect(() => {
    marks;
    // Without any point, the library would draw no time axis.
    chart?.setData(times.length > 0 ? [times, ...series.map((line) => line.values)] : [range, ...series.map(() => [null, null])]);
  });

  function options(): UPlot.Options {
    const [grid, markColor] = [{ stroke: color("line"), width: 1 }, color("probe")];
    const axis = { stroke: color("faint"), grid, ticks: { show: false }, font: "11px Inter Variable, sans-serif" };
    const drawMarks = (plot: UPlot) => {
      const [{ ctx, bbox }, textPx] = [plot, MARK_TEXT_PX * devicePixelRatio];
      let freeUntil = Infinity;
      ctx.save();
      Object.assign(ctx, { fillStyle: markColor, font: `${10 * devicePixelRatio}px Inter Variable, sans-serif`, textAlign: "right", textBaseline: "bottom" });
      for (const { at, text } of marks.filter(({ at }) => at >= range[0])) {
        const x = plot.valToPos(Math.min(at, range[1]), "x", true);
        ctx.fillRect(x, bbox.top, devicePixelRatio, bbox.height);
        const end = Math.max(x, bbox.left + Math.min(textPx, ctx.measureText(text).width));
        if (end > freeUntil) continue;
        ctx.fillText(text, end, bbox.top - 2, textPx);
        freeUntil = end - textPx;
      }
      ctx.restore();
    };
    const drawn = ({ tone, hasBars }: Props["series"][number]): UPlot.Series =>
      hasBars
        ? { fill: color(tone), width: 0, points: { show: false }, paths: library?.paths.bars?.({ align: 1, size: [0.85, Infinity, 2] }) }
        : { stroke: color(tone), width: 1.75, points: { show: true, size: 4, fill: color(tone) } };
    const select = (plot: UPlot) => {
      const { left, width } = plot.select;
      if (width >= DRAG_PX_MIN) onselect(plot.posToVal(left, "x"), plot.posToVal(left + width, "x"));
      plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
    };
    return {
      width,
      height: HEIGHT_PX,
      ms: 1,
      cursor: { y: false, drag: { setScale: false }, sync: { key: "page", filters: { pub: (type) => type === "mousemove" || type === "mouseleave" } } },
      legend: { show: false },
      scales: { x: { range: () => range }, y: { range: (_, __, max) => [0, max || 1] } },
      axes: [
        { ...axis, size: 24, space: 70, values: (_, ticks, __, ___, stepMs) => ticks.map((at) => clockAt(at, stepMs)) },
        { ...axis, size: 56, values: (_, ticks) => ticks.map((value) => format(value)) },
      ],
      series: [{}, ...series.map(drawn)],
      hooks: { draw: [drawMarks], setSelect: [select], setCursor: [({ cursor }) => (pointed = cursor.idx ?? null)] },
    };
  }

  function clockAt(ms: number, stepMs: number): string {
    if (stepMs >= DAY_MS) return new Date(ms).toLocaleDateString(undefined, { month: "short", day: "numeric" });
    return new Date(ms).toLocaleTimeString(undefined, { hour: "2-digit", minute: "2-digit", second: stepMs < 60_000 ? "2-digit" : undefined, hour12: false });
  }

  /** A colour of the theme as the canvas understands it. */
  function color(name: string): string {
    const probe = host.appendChild(Object.assign(document.createElement("i"), { style: `color: var(--color-${name})` }));
    const value = getComputedStyle(probe).color;
    probe.remove();
    return value;
  }
</script>

<div bind:this={host} bind:clientWidth={width} role="img" aria-label={label} class="chart min-h-32 overflow-hidden"></div>
<p class="text-muted flex gap-3 px-1 py-1.5 text-xs tabular-nums">
  {#each series as { label, tone, values } (label)}
    <span><span class="mr-1.5 inline-block size-2 rounded-xs" style:background={TONES[tone].fill}></span>{label} {pointed === null ? "" : format(values[pointed] ?? null)}</span>
  {/each}
  {#if pointed !== null && times[pointed]}<span class="ml-auto">{clockAt(times[pointed] ?? 0, 1)}</span>{/if}
</p>
