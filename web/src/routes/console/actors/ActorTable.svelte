<script lang="ts">
  // The actors that matter most, at first in the order that the node gives them.
  import { get } from "$lib/api";
  import { actorHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { PURPOSES } from "$lib/console/kinds";
  import { count, micros, rate } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import { type Sort, type SortKey, sorted } from "$lib/sort";
  import type { ActorReport, ActorSummary } from "$lib/types";
  import Loaded from "../../../components/Loaded.svelte";
  import QuerySearch from "../../../components/QuerySearch.svelte";
  import SortHead from "../../../components/SortHead.svelte";
  import Unanswered from "../Unanswered.svelte";
  import ActorState from "./ActorState.svelte";

  const failedOf = (actor: ActorReport) => actor.failed + (actor.calls_failed ?? 0);
  const COLUMNS: Record<string, (actor: ActorReport) => SortKey> = {
    Actor: ({ path }) => path,
    "Per s": ({ per_second }) => per_second,
    Waiting: ({ mailbox_depth }) => mailbox_depth,
    Messages: ({ handled }) => handled,
    "Handling (p95)": ({ handling }) => handling.p95_us,
    Calls: ({ calls }) => calls,
    Failed: failedOf,
    Restarts: ({ restarts }) => restarts,
  };
  let isFollowing = $state(true);
  let sort = $state<Sort>({ column: "", descending: false });

  const summary = polled(
    () => (isFollowing ? 2_000 : null),
    (signal) => get<ActorSummary>("/actors/summary", { node: param("node"), search: param("search") }, { signal }),
  );
</script>

<div class="flex flex-wrap items-center gap-2">
  <QuerySearch label="Filter by path, node, kind or status" />
  <button type="button" class="btn ml-auto" onclick={() => (isFollowing = !isFollowing)}>{isFollowing ? "Pause updates" : "Resume updates"}</button>
</div>
<Loaded resource={summary}>
  {#snippet children({ actors, matching, unanswered })}
    <Unanswered nodes={unanswered} what="actors" />
    <section class="panel" aria-label="Actors">
      <div class="panel-head"><h2>Actors with problems, then the busiest</h2><span class="text-muted text-xs">{count(actors.length)} of {count(matching)}, including stopped ones</span></div>
      <table class="table" aria-label="Actors">
        <thead>
          <tr>
            {#each Object.keys(COLUMNS) as column, index (column)}<SortHead {column} text={column} number={index > 0} class={index > 2 ? "max-lg:hidden" : ""} bind:sort />{/each}
          </tr>
        </thead>
        <tbody>
          {#each sorted(actors, COLUMNS[sort.column] ?? (() => null), sort.descending) as actor (`${actor.node}/${actor.id}`)}
            {const failed = $derived(failedOf(actor))}
            <tr>
              <td class="wrap-anywhere">
                <div class="flex flex-wrap items-center gap-x-3">
                  <a class="hover:text-accent font-mono text-xs" href={actorHref(actor.path, actor.node)}>{cluster.several ? actor.path.replace("node", cluster.nameOf(actor.node)) : actor.path}</a>
                  {#if actor.status !== "idle" || actor.server}<ActorState {actor} bare />{/if}
                  <span class="text-muted text-xs">{PURPOSES[actor.kind]}</span>
                </div>
                {#if actor.last_error}<p class="text-bad line-clamp-2 text-xs">{actor.last_error.error}</p>{/if}
              </td>
              <td class="num">{rate(actor.per_second)}</td>
              <td class="num">{count(actor.mailbox_depth)}</td>
              <td class="num max-lg:hidden">{count(actor.handled)}</td>
              <td class="num max-lg:hidden">{micros(actor.handled > 0 ? actor.handling.p95_us : null)}</td>
              <td class="num max-lg:hidden">{count(actor.calls || null)}</td>
              <td class={["num max-lg:hidden", failed > 0 && "text-bad font-semibold"]}>{count(failed)}</td>
              <td class={["num max-lg:hidden", actor.restarts > 0 && "text-warn font-semibold"]}>{count(actor.restarts)}</td>
            </tr>
          {/each}
        </tbody>
      </table>
    </section>
  {/snippet}
</Loaded>
