<script lang="ts">
  import { now } from "$lib/clock.svelte";
  import { ago } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import type { ServerPlacement } from "$lib/types";
  import MoveServer from "./MoveServer.svelte";

  let { name, placement, onmoved }: { name: string; placement: ServerPlacement; onmoved: () => void } = $props();

  let isMoving = $state(false);
  const facts = $derived(
    [
      [placement.nodes.length > 1 ? "Nodes" : "Node", placement.nodes.join(", ")],
      ["Reason", placement.reason],
      ["Moving to", placement.moving_to],
      ["Home node", placement.home],
      ["Second node", placement.second],
      ["Files last copied", placement.copied_at && ago(placement.copied_at, now())],
      ["Bound by", placement.bound_by],
    ].filter(([, value]) => value),
  );
</script>

<section class="panel" aria-label="Placement">
  <div class="panel-head">
    <h2>Placement</h2>
    {#if session.may("admin")}<button type="button" class="btn btn-small ml-auto" onclick={() => (isMoving = true)}>Move</button>{/if}
  </div>
  <dl class="divide-line divide-y px-4 text-sm">
    {#each facts as [term, value] (term)}
      <div class="flex justify-between gap-4 py-2"><dt class="text-muted shrink-0">{term}</dt><dd class="min-w-0 text-right break-words">{value}</dd></div>
    {/each}
  </dl>
</section>
{#if isMoving}<MoveServer {name} {placement} {onmoved} onclose={() => (isMoving = false)} />{/if}
