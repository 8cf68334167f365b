<script lang="ts">
  import { param } from "$lib/query";
  import type { CallHistory } from "$lib/types";
  import Choice from "../../../components/Choice.svelte";
  import CallGroups, { isGrouping } from "./CallGroups.svelte";

  let { history, first }: { history: CallHistory | undefined; first: "servers" | "tools" } = $props();

  const top = $derived(param("top"));
  const texts = $derived<Record<string, string>>(first === "servers" ? { "": "Servers", tools: "Tools" } : { "": "Tools" });
</script>

<section class="panel xl:col-span-2" aria-label="Worst first">
  <div class="panel-head"><h2>Worst first</h2><Choice name="top" label="Group by" texts={{ ...texts, clients: "Clients", errors: "Errors" }} /></div>
  {#if history}<CallGroups {history} by={isGrouping(top) ? top : first} rowsMax={10} />{/if}
</section>
