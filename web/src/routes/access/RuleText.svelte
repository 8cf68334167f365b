<script lang="ts">
  // Callers, servers, tools and conditions of an access rule, in two lines.
  import { approversText, conditionText, coverageText } from "$lib/access/rules";
  import { listText } from "$lib/access/server-lists";
  import { now } from "$lib/clock.svelte";
  import { clientHref } from "$lib/console/addresses";
  import { moment } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import type { AccessRule } from "$lib/types";
  import MissingNames from "../../components/MissingNames.svelte";

  let { rule }: { rule: AccessRule } = $props();
  const condition = $derived(conditionText(rule));
</script>

<span class="block break-words">
  <b class="font-medium">{#each rule.callers as caller, index (index)}{index > 0 ? ", " : ""}{#if session.readsRecords && /^(user|key):/.test(caller)}<a class="link underline" href={clientHref(caller)}>{caller}</a>{:else}{caller}{/if}{/each}</b>
  {#if rule.except_servers}
    may use {listText(rule.except_servers)}
  {:else}
    <span class="text-faint" aria-hidden="true">→</span><span class="sr-only">at</span>
    {coverageText(rule)}
  {/if}
</span>
<MissingNames table="rules" name={rule.name ?? rule.id} />
{#if rule.effect === "ask"}<span class="text-muted block text-xs break-words">Approvers: {approversText(rule)}</span>{/if}
{#if condition}<span class="text-muted block font-mono text-xs break-words">{condition}</span>{/if}
{#if rule.expires_at}
  {const isExpired = $derived(Date.parse(rule.expires_at) <= now())}
  <span class={["block text-xs", isExpired ? "text-warn" : "text-muted"]}>{isExpired ? "Expired" : "Expires"} {moment(rule.expires_at)}</span>
{/if}
