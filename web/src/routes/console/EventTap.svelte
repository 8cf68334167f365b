<script lang="ts">
  // What happens to questions, as it happens: filtered, bounded, and stopped by itself.
  import ChevronRight from "@lucide/svelte/icons/chevron-right";
  import RadioTower from "@lucide/svelte/icons/radio-tower";
  import { now } from "$lib/clock.svelte";
  import { duration, moment } from "$lib/format";
  import { live } from "$lib/live.svelte";
  import { outcomeOfStep } from "$lib/outcome";
  import type { FlowEvent } from "$lib/types";
  import Empty from "../../components/Empty.svelte";
  import JsonView from "../../components/JsonView.svelte";
  import Search from "../../components/Search.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";

  const KEPT_MAX = 500;
  const TAP_MS = 5 * 60_000;

  type Heard = { id: number; event: FlowEvent };
  let heard = $state.raw<Heard[]>([]);
  let until = $state<number | null>(null);
  let search = $state("");
  let next = 0;

  const found = $derived(heard.filter(({ event }) => JSON.stringify(event).toLowerCase().includes(search.trim().toLowerCase())));

  $effect(() => {
    if (until === null) return;
    const stopAfter = setTimeout(() => (until = null), until - Date.now());
    const unhear = live.on("events", (event) => {
      if (event.topic === "flow") heard = [{ id: next++, event: event.event }, ...heard].slice(0, KEPT_MAX);
    });
    return () => {
      clearTimeout(stopAfter);
      unhear();
    };
  });

  function rest(event: FlowEvent): Record<string, unknown> {
    const { at, event: _, correlation_id, conversation_id, turn_id, ...rest } = event as FlowEvent & Record<string, unknown>;
    return rest;
  }
</script>

<section class="panel" aria-label="Events">
  <div class="panel-head">
    <Search bind:value={search} label="Filter events" class="w-full sm:w-72" />
    <span class="text-muted text-xs">{until === null ? "not recording" : `recording stops in ${duration(Math.max(0, Math.ceil((until - now()) / 1000) * 1000))}`}</span>
    <button type="button" class="btn ml-auto" disabled={heard.length === 0} onclick={() => (heard = [])}>Clear events</button>
    <button type="button" class={["btn", until === null && "btn-primary"]} onclick={() => (until = until === null ? Date.now() + TAP_MS : null)}>{until === null ? "Record events" : "Stop recording"}</button>
  </div>
  {#if found.length === 0}
    <Empty title={until === null ? "Not recording" : "Waiting for events"} icon={RadioTower}>{until === null ? "Press “Record events” to record each step of all questions for five minutes." : "Each step of all questions appears here."} Texts, arguments and results appear only for your own questions.</Empty>
  {:else}
    <ol class="divide-line divide-y">
      {#each found as { id, event } (id)}
        {const outcome = $derived(outcomeOfStep(event))}
        <li>
          <details class="group px-4 py-2 text-sm">
            <summary class="flex list-none flex-wrap items-center gap-x-3 gap-y-1 rounded">
              <ChevronRight class="text-muted size-4 shrink-0 transition-transform group-open:rotate-90" aria-hidden="true" />
              <span class="text-faint font-mono text-xs tabular-nums">{moment(event.at)}</span>
              <span class="font-medium">{event.event}</span>
              {#if outcome}<StatusBadge status={outcome} bare />{/if}
            </summary>
            <div class="space-y-2 py-2">
              <JsonView value={rest(event)} label={event.event} class="max-h-72" />
              <p class="text-xs">Trace <a class="link font-mono" href="#/console/traces/{event.correlation_id}">{event.correlation_id}</a></p>
            </div>
          </details>
        </li>
      {/each}
    </ol>
  {/if}
</section>
