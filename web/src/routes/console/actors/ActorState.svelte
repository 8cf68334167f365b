<script lang="ts">
  // The status of an actor. The trouble of its server replaces a status that looks healthy.
  import { serverHref } from "$lib/console/addresses";
  import type { ActorReport } from "$lib/types";
  import StatusBadge from "../../../components/StatusBadge.svelte";

  let { actor, bare = false }: { actor: ActorReport; bare?: boolean } = $props();
  const { status, server, server_trouble } = $derived(actor);
</script>

{#if !server_trouble || !["idle", "busy"].includes(status)}<StatusBadge {status} {bare} />{/if}
{#if server_trouble}<StatusBadge status={server_trouble} {bare} />{/if}
{#if server && (server_trouble || !bare)}<a class="link shrink-0 py-1 text-xs" href={serverHref(server)} aria-label="Open server {server}">Open server</a>{/if}
