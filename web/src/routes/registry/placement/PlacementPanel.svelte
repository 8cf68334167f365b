<script lang="ts">
  import { moment } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import type { ServerPlacement } from "$lib/types";
  import Values from "../../../components/Values.svelte";
  import MoveServer from "./MoveServer.svelte";

  let { name, placement, onmoved }: { name: string; placement: ServerPlacement; onmoved: () => void } = $props();

  let isMoving = $state(false);
  const facts = $derived({
    [placement.nodes.length > 1 ? "Nodes" : "Node"]: placement.nodes.join(", "),
    Reason: placement.reason,
    "Moving to": placement.moving_to,
    "Home node": placement.home,
    "Second node": placement.second && `${placement.second}${placement.is_copy_behind ? " (lacks some answered changes)" : ""}`,
    "Home folders last copied": !placement.is_copy_behind && placement.copied_at && moment(placement.copied_at),
    Failover: placement.on_failure,
    "Personal homes": Object.entries(placement.people ?? {}).map(([node, count]) => `${count} on ${node}`).join(", "),
  });
</script>

<section class="panel" aria-label="Placement">
  <div class="panel-head">
    <h2>Placement</h2>
    {#if session.may("admin")}<button type="button" class="btn btn-small ml-auto" onclick={() => (isMoving = true)}>Move</button>{/if}
  </div>
  <div class="p-4"><Values values={Object.entries(facts).flatMap(([name, value]) => (value ? { name, value } : []))} /></div>
</section>
{#if isMoving}<MoveServer {name} nodes={placement.nodes} {onmoved} onclose={() => (isMoving = false)} />{/if}
