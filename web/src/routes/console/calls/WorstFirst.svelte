<script lang="ts">
  import { param } from "$lib/query";
  import type { CallHistory } from "$lib/types";
  import Choice from "../../../components/Choice.svelte";
  import CallGroups, { isGrouping } from "./CallGroups.svelte";

  let { history, server }: { history: CallHistory | undefined; server?: string } = $props();

  const top = $derived(param("top"));
  const texts = $derived<Record<string, string>>(server ? { "": "Tools" } : { "": "Servers", tools: "Tools" });
</script>

<section class="panel xl:col-span-2" aria-label="Worst first">
  <div class="panel-head"><h2>Worst first</h2><Choice name="top" label="Group by" texts={{ ...texts, clients: "Clients", errors: "Errors" }} /></div>
  {#if history}<CallGroups {history} by={isGrouping(top) ? top : server ? "tools" : "servers"} within={server ? { server } : {}} rowsMax={10} />{/if}
</section>
