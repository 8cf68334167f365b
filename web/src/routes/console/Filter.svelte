<script lang="ts">
  // The period and the conditions in the address. `conditions` are those that apply to the page.
  import X from "@lucide/svelte/icons/x";
  import { push } from "svelte-spa-router";
  import { OUTCOMES } from "$lib/access/calls";
  import { CONDITIONS, filter, PERIODS_S } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { nameText } from "$lib/console/names";
  import { duration, moment } from "$lib/format";
  import { param, withParams } from "$lib/query";

  type Condition = keyof typeof CONDITIONS;
  let { conditions = Object.keys(CONDITIONS) as Condition[], period = "15m", morePeriods = {} }: { conditions?: Condition[]; /** The default; empty for any time. */ period?: string | null; morePeriods?: Record<string, string> } = $props();

  const isCustom = $derived(param("until") !== "" || !(param("period") === "" || param("period") in { ...PERIODS_S, ...morePeriods }));
  const choices: Partial<Record<Condition, string[][]>> = $derived({
    server: (cluster.data?.servers ?? []).map(({ name }) => [name, name]),
    outcome: [...Object.entries(OUTCOMES), ["failed", "Failed: tool error or lost"]],
    ...(cluster.several && { node: cluster.nodes.map(({ id, name }) => [id, name]) }),
  });
</script>

<div role="group" aria-label="Filter" class="flex flex-wrap items-center gap-2">
  {#if period !== null}
    <select class="field h-8 w-auto max-w-full text-xs" aria-label="Period" value={isCustom ? "custom" : param("period") || period} onchange={({ currentTarget }) => push(withParams({ period: currentTarget.value, until: "" }))}>
      {#if isCustom}<option value="custom">{duration(filter().period_s * 1000)} until {param("until") ? moment(param("until")) : "now"}</option>{/if}
      {#if period === ""}<option value="">Any time</option>{/if}
      {#each Object.entries(PERIODS_S) as [value, seconds] (value)}<option {value}>Last {duration(seconds * 1000)}</option>{/each}
      {#each Object.entries(morePeriods) as [value, text] (value)}<option {value}>{text}</option>{/each}
    </select>
  {/if}
  {#each conditions as name (name)}
    {const value = $derived(param(name))}
    {#if choices[name] && (value === "" || choices[name].some(([known]) => known === value))}
      <select class="field h-8 w-auto max-w-48 text-xs" aria-label={CONDITIONS[name]} {value} onchange={({ currentTarget }) => push(withParams({ [name]: currentTarget.value }))}>
        <option value="">All {name}s</option>
        {#each choices[name] as [value, text] (value)}<option {value}>{text}</option>{/each}
      </select>
    {:else if value}
      <a class="btn btn-small bg-accent-soft h-8 max-w-full" href="#{withParams({ [name]: '' })}"><span class="truncate">{CONDITIONS[name]}: {nameText(value, name)}</span><X class="size-3.5 shrink-0" aria-label="remove" /></a>
    {/if}
  {/each}
</div>
