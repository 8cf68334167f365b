<script lang="ts">
  // Calls of a turn in one line, "time · 2 calls · 32 ms"; opened, each call, and why these tools were chosen.
  import ChevronRight from "@lucide/svelte/icons/chevron-right";
  import { shareOf, summaryOf, waitOf } from "$lib/chat/calls";
  import { now } from "$lib/clock.svelte";
  import { duration, percent, plural } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import type { ToolCall, Turn } from "$lib/types";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import CallList from "./CallList.svelte";
  import RouteCard from "./RouteCard.svelte";

  let { turn, calls, showsRoutes }: { turn: Turn; calls: ToolCall[]; showsRoutes: boolean } = $props();

  let open = $state(false);
  const summary = $derived(summaryOf({ calls, status: turn.status }));
  const running = $derived(summary.running[0]);
  const share = $derived(shareOf(running?.progress));
  const routes = $derived(showsRoutes && session.may("operator") && turn.route ? [turn.route, ...(turn.further_routes ?? [])] : []);
  /** Whole seconds, because tenths would flicker. */
  const seconds = $derived(running ? Math.max(0, Math.floor((now() - Date.parse(running.started_at ?? turn.at)) / 1000)) : 0);
</script>

<details class={["group text-sm", open && "panel"]} bind:open>
  <summary class={["text-muted hover:text-ink flex w-fit max-w-full list-none items-center gap-2 rounded-lg py-1 text-xs", open && "px-3 pt-2"]}>
    <ChevronRight class="-ml-0.5 size-4 shrink-0 transition-transform group-open:rotate-90" aria-hidden="true" />
    {#if running}
      <span class="bg-accent animate-breathe size-2 shrink-0 rounded-full" aria-hidden="true"></span>
      <span class="min-w-0 truncate">
        {running.server} · {summary.running.length > 1 ? `${summary.running.length} calls running` : (waitOf(running) ?? running.tool)} · <span class="tabular-nums">{seconds}&nbsp;s</span>{#if share !== null}{" · "}<span class="tabular-nums">{percent(Math.floor(share * 100) / 100)}</span>{/if}{#if running.progress?.message}{" · "}{running.progress.message}{/if}
      </span>
      {#if share !== null}<progress class="h-1.5 w-20 shrink-0" max="1" value={share} aria-label="Progress of {running.tool}"></progress>{/if}
    {:else if calls.length === 0}
      <span>No tool called</span>
    {:else}
      <span class="min-w-0 truncate tabular-nums">{summary.servers.join(", ")} · {plural(calls.length, "call")}{#if summary.durationMs !== null}{" · "}{duration(summary.durationMs)}{/if}</span>
      {#if summary.outcome !== "answered"}<StatusBadge status={summary.outcome} />{/if}
    {/if}
  </summary>
  {#if open}
    <div class="pb-1">
      <CallList calls={calls.filter((call) => call.script === undefined)} {turn} opensSingle />
      {#each routes as route, index (index)}<RouteCard {route} />{/each}
    </div>
  {/if}
</details>
