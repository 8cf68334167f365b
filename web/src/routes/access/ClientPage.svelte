<script lang="ts">
  // A user or client. What can explain a refusal comes first.
  import { get, path } from "$lib/api";
  import { clientHref } from "$lib/console/addresses";
  import { isStandIn, nameText } from "$lib/console/names";
  import { moment } from "$lib/format";
  import { plainMessage } from "$lib/messages";
  import { polled } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import type { ClientSummary } from "$lib/types";
  import Loaded from "../../components/Loaded.svelte";
  import PageFrame from "../../components/PageFrame.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Attention from "../console/Attention.svelte";
  import CallList from "../console/calls/CallList.svelte";
  import ClientTotals from "./ClientTotals.svelte";
  import HistoryDialog from "./HistoryDialog.svelte";
  import KeyList from "./KeyList.svelte";
  import LimitUsageList from "./LimitUsageList.svelte";
  import Matrix from "./Matrix.svelte";
  import NewKey from "./NewKey.svelte";
  import UserServers from "./UserServers.svelte";

  let { params }: { params: { name: string } } = $props();

  const asked = $derived(params.name);
  // Before the next read: a client must not appear with the data of the previous one.
  $effect(() => {
    asked;
    summary.clear();
  });
  const summary = polled(10_000, (signal) => get<ClientSummary>(path`/users/${asked}/summary`, undefined, { signal }));
  const name = $derived(nameText(summary.data?.name ?? asked, "client"));
  let tracing = $state<string | null>(null);
  let replacing = $state<string | null>(null);
  /** Counts the changes of the user's servers, after which the rights are read again. */
  let changes = $state(0);
</script>

{#snippet revoked(client: ClientSummary, isAsked: boolean)}
  {#each client.revoked_keys.filter((key) => (key.name === client.key) === isAsked) as key, index (index)}
    <p class="panel flex flex-wrap items-center gap-3 px-4 py-2 text-sm">
      <StatusBadge status="revoked" />
      <span class="min-w-0 flex-1 basis-48 break-words">The key <b class="font-medium">{key.name}</b> was revoked on {moment(key.revoked_at)}. Troupe refuses clients that still send it.</span>
      {#if session.may("admin") && (client.user || !key.user) && !client.keys.some(({ name }) => name === key.name)}<button type="button" class="btn btn-small" onclick={() => (replacing = key.name)}>New key</button>{/if}
    </p>
  {/each}
{/snippet}

<svelte:head><title>{name} · Troupe</title></svelte:head>
<PageFrame title={name} back={session.readsRecords ? { text: "Users", href: "#/access" } : { text: "Overview", href: "#/console" }} layout="max-w-[96rem] space-y-4">
  {#snippet head()}
    <div class="min-w-0"><h1 class="truncate">{name}</h1><p class="text-muted text-sm">{plainMessage(summary.data?.description ?? "")}</p></div>
    {#if summary.data?.user && session.readsRecords}<button type="button" class="btn btn-small ml-auto h-8" onclick={() => (tracing = summary.data?.user ?? null)}>History</button>{/if}
  {/snippet}
  <Loaded resource={summary}>
    {#snippet children(client)}
      <Attention clients={client.counted_as} />
      {#each client.namesakes as other (other)}
        <p class="text-warn text-sm"><a class="link underline" href={clientHref(other)}>{other}</a> has or had one of this client's names, so totals and warnings can mix their calls.</p>
      {/each}
      {@render revoked(client, true)}
      {#if client.caller}
        <section class="panel" aria-label="Limits"><div class="panel-head"><h2>Limits</h2></div><LimitUsageList user={client.caller} /></section>
        <KeyList {client} onchange={summary.read} />
      {/if}
      {@render revoked(client, false)}
      {#if client.user}{#key client.user}<UserServers user={client.user} onsaved={() => changes++} />{/key}{/if}
      {#if client.caller}{#key changes}<Matrix of={client.caller} />{/key}{/if}
      {#if session.may("operator")}<ClientTotals {client} />{/if}
      {#if !isStandIn(client.name)}<section class="panel" aria-label="Latest calls"><CallList conditions={{ client: client.calls_filter }} limit={10} /></section>{/if}
      {#if replacing}<NewKey owner={client.user ?? ""} named={replacing} onclose={() => (replacing = null)} oncreated={summary.read} />{/if}
    {/snippet}
  </Loaded>
</PageFrame>

{#if tracing}<HistoryDialog name={tracing} object="users/{tracing}" onclose={() => (tracing = null)} />{/if}
