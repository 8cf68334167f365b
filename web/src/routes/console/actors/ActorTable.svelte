<script lang="ts">
  // Totals by kind and node, and the actors that matter most, in the order that the node gives them.
  import { get } from "$lib/api";
  import { actorHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { PURPOSES } from "$lib/console/kinds";
  import { count, micros, plural, rate } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { param, withParams } from "$lib/query";
  import type { ActorSummary } from "$lib/types";
  import Loaded from "../../../components/Loaded.svelte";
  import QuerySearch from "../../../components/QuerySearch.svelte";
  import Table from "../../../components/Table.svelte";
  import Unanswered from "../Unanswered.svelte";
  import ActorState from "./ActorState.svelte";

  const KINDS_SHOWN = 6;
  let isFollowing = $state(true);
  let showsAllKinds = $state(false);

  const summary = polled(
    () => (isFollowing ? 2_000 : null),
    (signal) => get<ActorSummary>("/actors/summary", { node: param("node"), kind: param("kind"), search: param("search") }, { signal }),
  );
  const totals = $derived(summary.data?.kinds ?? []);
  const nodes = $derived(cluster.nodes.filter(({ id }) => cluster.several && totals.some(({ node }) => node === id)));
  const sum = (key: "actors" | "per_second" | "waiting" | "restarts", kind: string, node?: string) =>
    totals.reduce((sum, total) => sum + (total.kind === kind && (!node || total.node === node) ? total[key] : 0), 0);
  const kinds = $derived([...new Set(totals.map(({ kind }) => kind))]);
</script>

<div class="flex flex-wrap items-center gap-2">
  <QuerySearch label="Filter by path, node, kind or status" />
  {#if param("kind")}<a class="btn" href="#{withParams({ kind: '' })}">All kinds</a>{/if}
  <button type="button" class="btn ml-auto" onclick={() => (isFollowing = !isFollowing)}>{isFollowing ? "Pause updates" : "Resume updates"}</button>
</div>
<Loaded resource={summary}>
  {#snippet children({ actors, matching, unanswered })}
    <Unanswered nodes={unanswered} what="actors" />
    <section class="panel" aria-label="Totals">
      <div class="panel-head">
        <h2>{plural(totals.reduce((sum, { actors }) => sum + actors, 0), "running actor")}</h2>
        {#if kinds.length > KINDS_SHOWN}<button type="button" class="btn btn-small ml-auto" onclick={() => (showsAllKinds = !showsAllKinds)}>{showsAllKinds ? "Show fewer kinds" : `Show all ${kinds.length} kinds`}</button>{/if}
      </div>
      <Table label="Kinds">
        <thead>
          <tr>
            <th scope="col">Kind</th><th scope="col" class="num">Total</th>{#each nodes as { id, name } (id)}<th scope="col" class="num max-md:hidden">{name}</th>{/each}
            <th scope="col" class="num" title="Messages and calls per second">Per s</th><th scope="col" class="num">Waiting</th><th scope="col" class="num max-md:hidden">Restarts</th>
          </tr>
        </thead>
        <tbody>
          {#each showsAllKinds ? kinds : kinds.slice(0, KINDS_SHOWN) as kind (kind)}
            <tr>
              <td class="wrap-anywhere"><a class="hover:text-accent block font-medium md:mr-2 md:inline-block" href="#{withParams({ kind })}">{kind}</a> <span class="text-muted text-xs">{PURPOSES[kind]}</span></td>
              <td class="num">{count(sum("actors", kind))}</td>
              {#each nodes as { id } (id)}<td class="num text-muted max-md:hidden">{count(sum("actors", kind, id))}</td>{/each}
              <td class="num">{rate(sum("per_second", kind))}</td><td class="num">{count(sum("waiting", kind))}</td><td class="num max-md:hidden">{count(sum("restarts", kind))}</td>
            </tr>
          {/each}
        </tbody>
      </Table>
    </section>
    <section class="panel" aria-label="Actors">
      <div class="panel-head"><h2>Problems first, then the work</h2><span class="text-muted text-xs">{count(actors.length)} of {count(matching)}, including stopped ones</span></div>
      <table class="table" aria-label="Actors">
        <thead>
          <tr>
            <th scope="col">Actor</th><th scope="col" class="num" title="Messages and calls per second">Per s</th><th scope="col" class="num">Waiting</th>
            {#each ["Messages", "Handling (p95)", "Calls", "Failed", "Restarts"] as heading (heading)}<th scope="col" class="num max-lg:hidden">{heading}</th>{/each}
          </tr>
        </thead>
        <tbody>
          {#each actors as actor (`${actor.node}/${actor.id}`)}
            {@const failed = actor.failed + (actor.calls_failed ?? 0)}
            <tr>
              <td class="wrap-anywhere">
                <div class="flex flex-wrap items-center gap-x-3">
                  <a class="hover:text-accent font-mono text-xs" href={actorHref(actor.id, actor.node)}>{cluster.several ? actor.path.replace("node", cluster.nameOf(actor.node)) : actor.path}</a>
                  {#if actor.status !== "idle" || actor.server_trouble}<ActorState {actor} bare />{/if}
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
