<script lang="ts">
  // Why a call failed, or was repeated.
  import { errorHref } from "$lib/manual/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import type { CallRecord } from "$lib/types";

  let { call }: { call: CallRecord } = $props();

  const cause = $derived([call.outcome === "lost" && call.http_status && `HTTP ${call.http_status}`, call.error].filter(Boolean).join(": "));
</script>

{#if cause}<p class={["text-xs wrap-anywhere", call.outcome === "lost" ? "text-bad" : "text-muted"]}>{cause}</p>{/if}
{#if call.interrupted_by}<p class="text-warn text-xs">The call lost its connection to {cluster.formerNameOf(call.interrupted_by)}{call.outcome === "lost" ? "" : ", and was repeated"}</p>{/if}
{#if call.decided_by}<p class="text-muted text-xs wrap-anywhere first-letter:uppercase">{call.decided_by.reason}</p>
{:else if call.code}<a class="link block py-1 text-xs" href={errorHref(call.code)} target="_blank" rel="noreferrer">About error {call.code}</a>{/if}
