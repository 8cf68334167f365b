<script lang="ts">
  import { tracesAddress } from "$lib/access/calls";
  import { cluster } from "$lib/console/cluster.svelte";
  import { param } from "$lib/query";
  import Choice from "../../../components/Choice.svelte";
  import Moved from "../../Moved.svelte";
  import Filter from "../Filter.svelte";
  import ClusterMap from "../map/ClusterMap.svelte";
  import ActorTable from "./ActorTable.svelte";
  import Branches from "./Branches.svelte";
  import DeadLetterList from "./DeadLetterList.svelte";

  const view = $derived(param("view"));
</script>

<div class="flex flex-wrap justify-between gap-2">
  <Choice name="view" label="View" texts={{ "": "Map", table: "Table", tree: "Supervision tree", "dead-letters": "Dead letters" }} />
  {#if view}<Filter conditions={["node"]} period={null} />{/if}
</div>
{#if view === "tree"}
  <p class="text-muted text-sm">A supervisor restarts the actors below it when they fail.</p>
  <div role="group" aria-label="Tree" class="grid grid-cols-1 items-start gap-4 lg:grid-cols-[repeat(auto-fit,minmax(24rem,1fr))]">
    {#each cluster.nodes.filter(({ id, state }) => state !== "down" && ["", id].includes(param("node"))) as { id, name } (id)}
      <section class="panel" aria-label={name}><div class="panel-head"><h2>{name}</h2></div><div class="p-3"><Branches node={id} parent="node" /></div></section>
    {/each}
  </div>
{:else if view === "traces"}
  <Moved to={tracesAddress} />
{:else if view === "dead-letters"}
  <DeadLetterList />
{:else if view === "table"}
  <ActorTable />
{:else}
  <ClusterMap />
{/if}
