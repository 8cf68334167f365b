<script lang="ts">
  import { LONG_PERIODS } from "$lib/access/calls";
  import { watchEvents, watchHistory } from "$lib/console/history.svelte";
  import { param } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import Choice from "../../../components/Choice.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import Filter from "../Filter.svelte";
  import CallCharts from "./CallCharts.svelte";
  import CallGroups, { isGrouping } from "./CallGroups.svelte";
  import CallList from "./CallList.svelte";
  import OutcomeList from "./OutcomeList.svelte";

  // Auditors read the records, but not the history.
  const history = session.may("operator") ? watchHistory() : null;
  const events = history && watchEvents(() => ({}));
  const view = $derived(history ? param("view") : "");
  const searchesRecords = $derived(session.readsRecords && !isGrouping(view));
  /** The history has seven days, and knows neither users nor patterns. */
  const isBeyondHistory = $derived(!isGrouping(view) && ((searchesRecords && param("period") in LONG_PERIODS) || param("caller") !== "" || /\*|__/.test(param("server") + param("tool"))));
</script>

<div class="flex flex-wrap justify-between gap-2">
  {#if history}<Choice name="view" label="Group by" texts={{ "": "Each call", servers: "Servers", tools: "Tools", clients: "Clients", errors: "Errors", outcomes: "Success in chats" }} />{/if}
  {#if view !== "outcomes"}<Filter conditions={searchesRecords ? ["node", "outcome"] : undefined} morePeriods={searchesRecords ? LONG_PERIODS : {}} />{/if}
</div>
{#if view === "outcomes"}
  <OutcomeList />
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
