<script lang="ts">
  // The status of an actor. The trouble of its server replaces a status that looks healthy.
  import { serverHref } from "$lib/console/addresses";
  import type { ActorReport } from "$lib/types";
  import StatusBadge from "../../../components/StatusBadge.svelte";

  let { actor, bare = false, hasLink = true }: { actor: ActorReport; bare?: boolean; hasLink?: boolean } = $props();
  const { status, server, server_trouble } = $derived(actor);
  /** Calls pass no mailbox, so an empty one does not make a server's actor idle. */
  const shown = $derived(status !== "idle" || !server ? status : actor.calls && actor.per_second ? "serving" : "ready");
</script>

{#if !server_trouble || !["idle", "busy"].includes(status)}<StatusBadge status={shown} {bare} />{/if}
{#if server_trouble}<StatusBadge status={server_trouble} {bare} />{/if}
{#if hasLink && server && (server_trouble || !bare)}<a class="link shrink-0 py-1 text-xs" href={serverHref(server)} aria-label="Open server {server}">Open server</a>{/if}
