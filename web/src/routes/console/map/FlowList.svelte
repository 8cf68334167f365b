<script lang="ts">
  // The drawn traffic in words, the busiest first.
  import type { Flow } from "$lib/console/map/model";
  import { count } from "$lib/format";

  let { flows, nameOf }: { flows: Flow[]; nameOf: (flow: Flow) => string } = $props();

  const FLOWS_MAX = 12;
</script>

<ul class="space-y-0.5 text-xs">
  {#each flows.slice(0, FLOWS_MAX) as flow (flow.key)}
    <li class="flex gap-2 tabular-nums"><span class="mr-auto truncate">{nameOf(flow)}</span> {#if flow.failed > 0}<span class="text-warn">{count(flow.failed)} failed of</span>{/if} <b class="font-semibold">{count(flow.calls)}</b></li>
  {:else}
    <li class="text-muted">None</li>
  {/each}
  {#if flows.length > FLOWS_MAX}<li class="text-muted">and {flows.length - FLOWS_MAX} more</li>{/if}
</ul>
