<script lang="ts">
  // All that is recorded of one call.
  import { link } from "svelte-spa-router";
  import { callsAddress, statusOf } from "$lib/access/calls";
  import { cluster } from "$lib/console/cluster.svelte";
  import { micros, moment } from "$lib/format";
  import type { CallRecord } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";
  import JsonView from "../../components/JsonView.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import CallCause from "../console/calls/CallCause.svelte";

  let { call, onclose }: { call: CallRecord; onclose: () => void } = $props();

  const caller = $derived(call.user ?? call.principal);
</script>

<Dialog title={call.name ?? call.method} {onclose} wide>
  <div class="space-y-4 text-sm">
    <dl class="grid grid-cols-[minmax(5rem,auto)_minmax(0,1fr)] gap-x-4 gap-y-2">
      <dt class="text-muted">Outcome</dt>
      <dd class="flex flex-wrap items-center gap-2">
        <StatusBadge status={statusOf(call)} />
        <CallCause {call} />
      </dd>
      <dt class="text-muted">Caller</dt>
      <dd class="break-words">{caller}</dd>
      {#if caller !== call.principal}<dt class="text-muted">Key or account</dt><dd class="break-words">{call.principal}</dd>{/if}
      <dt class="text-muted">Server</dt>
      <dd class="break-words"><a class="link" href="/registry/servers/{encodeURIComponent(call.server)}" use:link>{call.server}</a></dd>
      <dt class="text-muted">Method</dt>
      <dd class="font-mono text-xs leading-5 break-words">{call.method}{call.name === undefined ? "" : ` ${call.name}`}</dd>
      <dt class="text-muted">Time</dt>
      <dd>{moment(call.at)}</dd>
      <dt class="text-muted">Duration</dt>
      <dd>{micros(call.duration_us)}</dd>
      <dt class="text-muted">Node</dt>
      <dd class="break-words">{cluster.nameOf(call.node)}</dd>
      {#if call.via}<dt class="text-muted">Interface</dt><dd>{call.via}</dd>{/if}
      {#if call.rule}
        <dt class="text-muted">Access rule</dt>
        <dd class="break-words"><a class="link font-mono text-xs" href="/access/rules?rule={call.rule}" use:link>{call.rule}</a></dd>
      {/if}
      {#if call.approved_by}<dt class="text-muted">Approved by</dt><dd class="break-words">{call.approved_by}</dd>{/if}
      {#if call.guards}<dt class="text-muted">Guards</dt><dd class="break-words">{call.guards.join("; ")}</dd>{/if}
      {#if call.correlation_id}
        <dt class="text-muted">Trace</dt>
        <dd class="break-words"><a class="link font-mono text-xs" href="/console/traces/{call.correlation_id}" use:link>{call.correlation_id}</a></dd>
      {/if}
      {#if call.arguments_hash}<dt class="text-muted">Argument hash</dt><dd class="font-mono text-xs leading-5 break-all">{call.arguments_hash}</dd>{/if}
    </dl>
    {#if call.arguments !== undefined}
      <div><h3 class="label">Arguments</h3><JsonView value={call.arguments} label="arguments" /></div>
    {/if}
  </div>
  {#snippet footer()}
    <a class="btn" href={callsAddress({ caller: caller })} use:link onclick={onclose}>Calls by this caller</a>
    {#if call.name}<a class="btn" href={callsAddress({ server: call.server, tool: call.name })} use:link onclick={onclose}>Calls to this tool</a>{/if}
    <button type="button" class="btn" onclick={onclose}>Close</button>
  {/snippet}
</Dialog>
