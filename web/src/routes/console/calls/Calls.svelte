<script lang="ts">
  import { watchEvents, watchHistory } from "$lib/console/history.svelte";
  import { param } from "$lib/query";
  import Choice from "../../../components/Choice.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import Filter from "../Filter.svelte";
  import CallCharts from "./CallCharts.svelte";
  import CallGroups, { isGrouping } from "./CallGroups.svelte";
  import CallList from "./CallList.svelte";
  import OutcomeList from "./OutcomeList.svelte";

  const history = watchHistory();
  const events = watchEvents(() => ({}));
  const view = $derived(param("view"));
</script>

<div class="flex flex-wrap justify-between gap-2">
  <Choice name="view" label="Group by" texts={{ "": "Each call", servers: "Servers", tools: "Tools", clients: "Clients", errors: "Errors", outcomes: "Success in chats" }} />
  {#if view !== "outcomes"}<Filter />{/if}
</div>
{#if view === "outcomes"}
  <OutcomeList />
{:else}
  <Loaded resource={history}>
    {#snippet children(data)}
      <div class="max-lg:hidden"><CallCharts history={data} events={events.data?.items} /></div>
      <div class="panel overflow-hidden">{#if isGrouping(view)}<CallGroups history={data} by={view} />{:else}<CallList />{/if}</div>
    {/snippet}
  </Loaded>
{/if}
