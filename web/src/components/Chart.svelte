<script lang="ts">
  // Values over time. All charts of a page share one cursor. The drawing library is a chunk of its own.
  import { untrack } from "svelte";
  import { MediaQuery } from "svelte/reactivity";
  import type UPlot from "uplot";
  import { theme } from "$lib/theme.svelte";
  import type { Tone } from "$lib/tone";

  type Props = {
    label: string;
    times: number[];
    series: { label: string; tone: Tone; values: (number | null)[] }[];
    format: (value: number | null) => string;
    /** Times of events. */
    marks: number[];
    /** A part of the time axis was dragged over. */
    onselect: (fromMs: number, toMs: number) => void;
  };
  let { label, times, series, format, marks, onselect }: Props = $props();

  const HEIGHT_PX = 130;
  const DRAG_PX_MIN = 5;
  const DAY_MS = 86_400_000;
  const isSystemDark = new MediaQuery("prefers-color-scheme: dark");
  let host: HTMLDivElement;
  let width = $state(0);
  let library = $state.raw<typeof UPlot>();
  let chart = $state.raw<UPlot>();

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
    chart?.setData([times, ...series.map((line) => line.values)]);
  });

  function options(): UPlot.Options {
    const [grid, markColor] = [{ stroke: color("line"), width: 1 }, color("probe")];
    const axis = { stroke: color("faint"), grid, ticks: { show: false }, font: "11px Inter Variable, sans-serif" };
    const drawMarks = (plot: UPlot) => {
      const { left, top, width, height } = plot.bbox;
      plot.ctx.save();
      plot.ctx.fillStyle = markColor;
      for (const x of marks.map((at) => plot.valToPos(at, "x", true))) if (x >= left) plot.ctx.fillRect(Math.min(x, left + width), top, devicePixelRatio, height);
      plot.ctx.restore();
    };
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
      scales: { y: { range: (_, __, max) => [0, max || 1] } },
      axes: [
        { ...axis, size: 24, space: 70, values: (_, ticks, __, ___, stepMs) => ticks.map((at) => clockAt(at, stepMs)) },
        { ...axis, size: 56, values: (_, ticks) => ticks.map((value) => format(value)) },
      ],
      series: [
        { value: (_, at) => (at === null ? "–" : clockAt(at, 1)) },
        ...series.map(({ label, tone }): UPlot.Series => ({ label, stroke: color(tone), width: 1.75, points: { show: true, size: 2, fill: color(tone) }, value: (_, value) => format(value) })),
      ],
      hooks: { drawAxes: [drawMarks], setSelect: [select] },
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

<div bind:this={host} bind:clientWidth={width} role="img" aria-label={label} class="chart text-muted min-h-40 overflow-hidden text-xs"></div>
