<script lang="ts">
  // The actors of one supervisor. Only open branches are read.
  import ChevronRight from "@lucide/svelte/icons/chevron-right";
  import { get, withQuery } from "$lib/api";
  import { actorHref } from "$lib/console/addresses";
  import { exitInWords } from "$lib/console/exit";
  import { PURPOSES } from "$lib/console/kinds";
  import { count, plural, rate } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import type { ActorSummary } from "$lib/types";
  import Loaded from "../../../components/Loaded.svelte";
  import ActorState from "./ActorState.svelte";
  import Branches from "./Branches.svelte";

  let props: { node: string | undefined; parent: string } = $props();

  const { node, parent } = $derived(props);
  const summary = polled(3_000, (signal) => get<ActorSummary>("/actors/summary", { node, parent }, { signal }));
  const chosen = $state<Record<string, boolean>>({});
</script>

<Loaded resource={summary}>
  {#snippet children({ actors, matching })}
    <ul class="text-xs">
      {#each actors as actor (actor.id)}
        {const name = $derived(actor.path.slice(parent.length + 1))}
        {const isOpen = $derived(chosen[name] ?? (actor.supervisor && actor.work === "server"))}
        <li>
          <div class="hover:bg-raised flex min-h-7 items-center gap-2 rounded pr-1">
            {#if actor.supervisor}
              <button type="button" class="btn btn-quiet size-6 shrink-0 px-0" aria-expanded={isOpen} aria-label="Actors below {name}" onclick={() => (chosen[name] = !isOpen)}>
                <ChevronRight class={["size-3.5 transition-transform", isOpen && "rotate-90"]} aria-hidden="true" />
              </button>
            {:else}<span class="w-6 shrink-0"></span>{/if}
            <a class="hover:text-accent truncate py-1 font-mono" href={actorHref(actor.path, node)}>{name}</a>
            <span class="text-muted min-w-0 flex-1 truncate">{actor.status === "stopped" && actor.last_exit ? exitInWords(actor.last_exit) : actor.supervisor || actor.server ? "" : PURPOSES[actor.kind]}</span>
            {#if actor.restarts > 0}<span class="text-warn shrink-0">{plural(actor.restarts, "restart")}</span>{/if}
            {#if actor.mailbox_depth > 0}<span class="chip">{count(actor.mailbox_depth)} waiting</span>{/if}
            {#if (actor.per_second ?? 0) > 0}<span class="text-muted shrink-0 tabular-nums">{rate(actor.per_second)}/s</span>{/if}
            <ActorState {actor} bare />
          </div>
          {#if isOpen}<div class="border-line ml-3 border-l pl-1"><Branches {node} parent={actor.path} /></div>{/if}
        </li>
      {:else}
        <li class="text-muted py-1 pl-8">No actors</li>
      {/each}
      {#if matching > actors.length}<li class="py-1 pl-8"><a class="link" href={withQuery("#/console/actors", { view: "table", node, search: `${parent}/` })}>Search {count(matching - actors.length)} more</a></li>{/if}
    </ul>
  {/snippet}
</Loaded>
