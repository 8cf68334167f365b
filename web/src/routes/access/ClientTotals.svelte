<script lang="ts">
  // The number of a client's calls, and why some had no result.
  import { PERIODS_S } from "$lib/console/addresses";
  import { watchHistory } from "$lib/console/history.svelte";
  import { nameText } from "$lib/console/names";
  import { param } from "$lib/query";
  import type { ClientSummary } from "$lib/types";
  import Loaded from "../../components/Loaded.svelte";
  import CallCharts from "../console/calls/CallCharts.svelte";
  import CallGroups from "../console/calls/CallGroups.svelte";
  import Filter from "../console/Filter.svelte";

  let { client }: { client: ClientSummary } = $props();

  const wanted = $derived(client.calls_filter);
  const history = watchHistory(() => ({ client: wanted, ...(!param("period") && { period_s: PERIODS_S["24h"] }) }));
</script>

<div class="flex flex-wrap items-center gap-3"><Filter conditions={[]} period="24h" /><p class="text-muted min-w-0 text-xs break-words">Calls under these names: {client.counted_as.map((name) => nameText(name, "client")).join(", ") || "none"}</p></div>
<Loaded resource={history}>
  {#snippet children(data)}
    <CallCharts history={data} />
    {#if data.errors.length > 0}
      <section class="panel" aria-label="Causes">
        <div class="panel-head"><h2>Causes</h2>{#if data.errors.some(({ server }) => !server)}<p class="text-muted text-xs">Requests without a server are counted here, but are not among the latest calls.</p>{/if}</div>
        <CallGroups history={data} by="errors" within={{ client: wanted, period: param("period") || "24h" }} rowsMax={10} />
      </section>
    {/if}
  {/snippet}
</Loaded>
