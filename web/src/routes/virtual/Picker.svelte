<script lang="ts">
  // Search for tools, resources and prompts of the running servers.
  import Check from "@lucide/svelte/icons/check";
  import Plus from "@lucide/svelte/icons/plus";
  import { plural } from "$lib/format";
  import { registry } from "$lib/registry";
  import { Resource } from "$lib/resource.svelte";
  import type { ServerSummary, VirtualKind } from "$lib/types";
  import { type DraftItem, KINDS } from "$lib/virtual/draft";
  import { findPicks, offersKind, type Pick, type Picks, SERVERS_MAX } from "$lib/virtual/picks";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";
  import Search from "../../components/Search.svelte";

  let { items, onpick }: { items: DraftItem[]; onpick: (pick: Pick) => void } = $props();

  const SEARCH_PAUSE_MS = 250;
  const id = $props.id();
  const servers = new Resource<ServerSummary[]>();
  const picks = new Resource<Picks>();
  let kind = $state<VirtualKind>("tool");
  let server = $state("");
  let search = $state("");
  let asked = $state("");

  const choices = $derived((servers.data ?? []).filter((other) => offersKind(other, kind)));
  const chosen = $derived(new Set(items.map((item) => keyOf(item))));

  readServers();
  $effect(() => {
    const text = search.trim();
    const timer = setTimeout(() => (asked = text), SEARCH_PAUSE_MS);
    return () => clearTimeout(timer);
  });
  $effect(() => {
    if (server !== "" && !choices.some((other) => other.name === server)) server = "";
  });
  $effect(() => find(kind, server, asked, servers.data));

  function keyOf({ kind, server, name }: { kind: VirtualKind; server: string; name: string }) {
    return `${kind}\n${server}\n${name}`;
  }
  function readServers() {
    void servers.load(async (signal) => (await registry.list({ sort: "name", limit: SERVERS_MAX }, { signal })).items);
  }
  function find(kind: VirtualKind, server: string, search: string, known: ServerSummary[] | undefined) {
    if (known) void picks.load((signal) => findPicks(kind, server, search, known, { signal }));
  }
</script>

<section class="panel xl:sticky xl:top-6" aria-labelledby="{id}-head">
  <div class="panel-head"><h2 id="{id}-head">Available tools, resources and prompts</h2></div>
  <div class="space-y-2 p-3">
    <Search bind:value={search} label="Search {KINDS[kind].many}" />
    <div class="grid grid-cols-2 gap-2">
      <select class="field" aria-label="Type" bind:value={kind}>
        {#each Object.entries(KINDS) as [value, words] (value)}<option {value}>{words.many[0]!.toUpperCase() + words.many.slice(1)}</option>{/each}
      </select>
      <select class="field" aria-label="Server" bind:value={server}>
        <option value="">All servers</option>
        {#each choices as other (other.name)}<option value={other.name}>{other.name}</option>{/each}
      </select>
    </div>
  </div>
  <div class="border-line border-t" aria-busy={picks.loading || servers.loading}>
    {#if servers.error}
      <div class="p-3"><Problem error={servers.error} what="The servers could not be loaded" again={readServers} /></div>
    {:else if picks.error}
      <div class="p-3"><Problem error={picks.error} what="The search failed" again={() => find(kind, server, asked, servers.data)} /></div>
    {:else if !picks.data}
      <Loading label="Searching" />
    {:else}
      {#if picks.data.silent.length > 0}<p class="text-warn px-4 pt-3 text-xs">No response from {picks.data.silent.join(", ")}. Their tools, resources and prompts are missing here.</p>{/if}
      <ul class="max-h-96 overflow-y-auto p-1 xl:max-h-[55vh]" aria-label="Search results">
        {#each picks.data.items as pick (keyOf(pick))}
          {const isChosen = $derived(chosen.has(keyOf(pick)))}
          <li class="hover:bg-raised flex items-center gap-3 rounded-lg py-2 pr-2 pl-3">
            <div class="min-w-0 flex-1">
              <p class="truncate text-sm font-medium">{pick.name}</p>
              <p class="text-muted truncate text-xs" title={pick.own.description}><b class="font-semibold">{pick.server}</b>{pick.own.description ? ` · ${pick.own.description}` : ""}</p>
            </div>
            <button type="button" class="btn btn-small" aria-label="{isChosen ? 'Add again' : 'Add'} {pick.name} of {pick.server}" onclick={() => onpick(pick)}>
              {#if isChosen}<Check class="text-ok size-3.5" aria-hidden="true" />Add again{:else}<Plus class="size-3.5" aria-hidden="true" />Add{/if}
            </button>
          </li>
        {:else}
          <li class="text-muted p-4 text-center text-sm">{choices.length === 0 ? `No available server offers ${KINDS[kind].many}` : `No matching ${KINDS[kind].many}`}</li>
        {/each}
      </ul>
      {#if picks.data.total > picks.data.items.length}<p class="border-line text-muted border-t px-4 py-2 text-xs">{picks.data.items.length} of {plural(picks.data.total, KINDS[kind].one)}; search to find more.</p>{/if}
    {/if}
  </div>
</section>
