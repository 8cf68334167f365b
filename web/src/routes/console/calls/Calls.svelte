<script lang="ts">
  import X from "@lucide/svelte/icons/x";
  import { LONG_PERIODS } from "$lib/access/calls";
  import { type Known, readKnown } from "$lib/access/known";
  import { watchEvents, watchHistory } from "$lib/console/history.svelte";
  import { param, withParams } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import Choice from "../../../components/Choice.svelte";
  import Empty from "../../../components/Empty.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import Filter from "../Filter.svelte";
  import CallCharts from "./CallCharts.svelte";
  import CallGroups, { isGrouping } from "./CallGroups.svelte";
  import CallList from "./CallList.svelte";
  import OutcomeList from "./OutcomeList.svelte";

  let known = $state.raw<Known>();
  if (session.readsRecords) void readKnown().then((found) => (known = found));
  /** The user or key of a search in the records, as the history names it. */
  const client = $derived(known?.users.includes(param("caller")) ? `user:${param("caller")}` : param("caller").replace(/^key:/, ""));
  // Auditors read the records, but not the history.
  const history = session.may("operator") ? watchHistory(() => (client ? { client } : {})) : null;
  const events = history && watchEvents(() => ({}));
  const view = $derived(history ? param("view") : "");
  const searchesRecords = $derived(session.readsRecords && !isGrouping(view));
  const hasPattern = $derived(/\*|__/.test(param("server") + param("tool")) || param("caller").includes("*"));
  /** The history has seven days, and knows no patterns. */
  const isBeyondHistory = $derived(!isGrouping(view) && ((searchesRecords && param("period") in LONG_PERIODS) || param("caller") !== "" || hasPattern));
</script>

<div class="flex flex-wrap justify-between gap-2">
  {#if history}<Choice name="view" label="Group by" texts={{ "": "Each call", servers: "Servers", tools: "Tools", clients: "Clients", errors: "Errors", outcomes: "Success in chats" }} />{/if}
  {#if isGrouping(view) && param("caller")}<a class="btn btn-small bg-accent-soft ml-auto h-8 max-w-full" href="#{withParams({ caller: '' })}"><span class="truncate">User or key: {param("caller")}</span><X class="size-3.5 shrink-0" aria-label="remove" /></a>{/if}
  {#if view !== "outcomes"}<Filter conditions={searchesRecords ? ["node", "outcome"] : undefined} morePeriods={searchesRecords ? LONG_PERIODS : {}} />{/if}
</div>
{#if view === "outcomes"}
  <OutcomeList />
{:else if isGrouping(view) && hasPattern}
  <div class="panel"><Empty title="Only “Each call” searches with patterns" /></div>
{:else}
  {#if history && !isBeyondHistory}
    <Loaded resource={history}>
      {#snippet children(data)}
        <div class="max-lg:hidden"><CallCharts history={data} events={events?.data?.items} /></div>
        {#if isGrouping(view)}<div class="panel overflow-hidden"><CallGroups history={data} by={view} /></div>{/if}
      {/snippet}
    </Loaded>
  {/if}
  {#if !isGrouping(view)}<div class="panel overflow-hidden"><CallList /></div>{/if}
{/if}
