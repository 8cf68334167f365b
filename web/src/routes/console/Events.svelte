<script lang="ts">
  import { since, watchEvents } from "$lib/console/history.svelte";
  import { param } from "$lib/query";
  import Choice from "../../components/Choice.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import EventList from "./EventList.svelte";
  import EventTap from "./EventTap.svelte";
  import Filter from "./Filter.svelte";
  import Pages from "./Pages.svelte";

  const isTap = $derived(param("kind") === "steps");
  const events = watchEvents(() => ({ kind: isTap ? "" : param("kind"), since: param("period") && since(), cursor: param("cursor") }));
</script>

<div class="flex flex-wrap justify-between gap-2">
  <Choice name="kind" label="Kind of events" texts={{ "": "All", failover: "Failovers", node: "Nodes", server: "Servers", change: "Changes", steps: "Steps of questions" }} />
  {#if !isTap}<Filter conditions={param("server") ? ["server"] : ["server", "node"]} period="" />{/if}
</div>
{#if isTap}
  <EventTap />
{:else}
  <section class="panel" aria-label="Events">
    <Loaded resource={events}>{#snippet children({ items, next_cursor })}<EventList events={items} /><Pages next={next_cursor} />{/snippet}</Loaded>
  </section>
{/if}
