<script lang="ts">
  // One column of numbers as bars or as a line, with a point for each row.
  import { untrack } from "svelte";
  import { plural } from "$lib/format";
  import { numberColumns, pointsOf, ticksOf } from "$lib/result/rows";
  import type { ResultRows } from "$lib/types";

  let { rows }: { rows: ResultRows } = $props();

  const [TOP_PX, BOTTOM_PX, LEFT_PX, HEIGHT_PX] = [10, 200, 52, 290];
  const LABEL_GAP_PX = 24;
  const LABEL_CHARS_MAX = 14;
  const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
  const id = $props.id();
  const { columns, numbers } = untrack(() => ({ columns: rows.columns, numbers: numberColumns(rows) }));

  let kind = $state("Bar");
  let label = $state([...columns.keys()].find((column) => !numbers.includes(column)) ?? 0);
  let value = $state(numbers.at(-1) ?? 0);
  let width = $state(0);

  const points = $derived(pointsOf(rows, label, value));
  const values = $derived(points.flatMap((point) => point.value ?? []));
  const ticks = $derived(ticksOf(values));
  const stepPx = $derived(Math.max(1, width - LEFT_PX) / points.length);
  const labelEvery = $derived(Math.ceil(LABEL_GAP_PX / stepPx));
  const x = (index: number) => LEFT_PX + (index + 0.5) * stepPx;
  const y = (value: number) => BOTTOM_PX - ((value - ticks[0]!) / (ticks.at(-1)! - ticks[0]!)) * (BOTTOM_PX - TOP_PX);
  /** An empty cell interrupts the line. */
  const line = $derived(points.map(({ value }, index) => (value === null ? "" : `${points[index - 1]?.value == null ? "M" : "L"}${x(index)} ${y(value)}`)).join(""));
  const description = $derived(`${kind} chart of ${columns[value]} by ${columns[label]}: ${plural(values.length, "value")} from ${Math.min(...values)} to ${Math.max(...values)}`);
  const short = (text: string) => (text.length > LABEL_CHARS_MAX ? `${text.slice(0, LABEL_CHARS_MAX - 1)}…` : text);
</script>

{#if numbers.length === 0}
  <p class="text-muted">A chart requires a column of numbers. These rows have none.</p>
{:else}
  <div class="panel space-y-3 p-3">
    <div class="grid grid-cols-3 gap-x-2 gap-y-1 text-xs">
      <label for="{id}-kind">Type</label>
      <label for="{id}-label">Labels</label>
      <label for="{id}-value">Values</label>
      <select id="{id}-kind" class="field" bind:value={kind}><option>Bar</option><option>Line</option></select>
      <select id="{id}-label" class="field" bind:value={label}>{#each columns as name, column (column)}<option value={column}>{name}</option>{/each}</select>
      <select id="{id}-value" class="field" bind:value>{#each numbers as column (column)}<option value={column}>{columns[column]}</option>{/each}</select>
    </div>
    <div bind:clientWidth={width}>
      <svg width="100%" height={HEIGHT_PX} role="img" aria-label={description} class="fill-muted text-2xs">
        {#each ticks as tick (tick)}
          <line x1={LEFT_PX} x2="100%" y1={y(tick)} y2={y(tick)} class={tick === 0 ? "stroke-line-strong" : "stroke-line"} />
          <text x={LEFT_PX - 6} y={y(tick)} text-anchor="end" dominant-baseline="middle">{compact.format(tick)}</text>
        {/each}
        {#if kind === "Line"}<path d={line} class="stroke-accent fill-none stroke-2" stroke-linejoin="round" />{/if}
        {#each points as point, index (index)}
          {#if point.value !== null}
            <g class="fill-accent">
              <title>{point.label}: {point.value}</title>
              {#if kind === "Line"}
                <circle cx={x(index)} cy={y(point.value)} r={stepPx > 8 ? 3 : 1} />
              {:else}
                <rect x={x(index) - stepPx * 0.4} y={Math.min(y(0), y(point.value))} width={stepPx * 0.8} height={Math.abs(y(0) - y(point.value))} />
              {/if}
            </g>
          {/if}
          {#if index % labelEvery === 0}<text transform="translate({x(index)} {BOTTOM_PX + 12}) rotate(-55)" text-anchor="end">{short(point.label)}</text>{/if}
        {/each}
      </svg>
    </div>
  </div>
{/if}
