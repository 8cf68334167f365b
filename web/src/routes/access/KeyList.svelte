<script lang="ts">
  import KeyRound from "@lucide/svelte/icons/key-round";
  import Plus from "@lucide/svelte/icons/plus";
  import { push } from "svelte-spa-router";
  import { keys, users } from "$lib/access/api";
  import { scopeText } from "$lib/access/keys";
  import { MARKED } from "$lib/access/marked";
  import { now } from "$lib/clock.svelte";
  import { clientHref } from "$lib/console/addresses";
  import { moment } from "$lib/format";
  import { followed, polled } from "$lib/polled.svelte";
  import { addsFromAddress, param } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import type { ClientSummary, KeyInfo } from "$lib/types";
  import { connectHref } from "$lib/virtual/api";
  import { visibleText } from "$lib/visible-text";
  import Empty from "../../components/Empty.svelte";
  import MissingNames from "../../components/MissingNames.svelte";
  import Pending from "../../components/Pending.svelte";
  import RowsFooter from "../../components/RowsFooter.svelte";
  import QuerySearch from "../../components/QuerySearch.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import RowMenu from "../../components/RowMenu.svelte";
  import Table from "../../components/Table.svelte";
  import NewKey from "./NewKey.svelte";
  import RevokeKey from "./RevokeKey.svelte";
  import RotateKey from "./RotateKey.svelte";
  import { SHOWN } from "./tools-shown";

  /** With a client, the list has only its keys. */
  let { client, onchange }: { client?: ClientSummary; onchange?: () => void } = $props();

  const ROWS = 100;
  const hasClient = $derived(client !== undefined);
  const list = followed(async (signal) => (hasClient ? undefined : keys.list({ signal })));
  const all = $derived(client?.keys ?? list.data);
  const search = $derived(param("search"));
  let rows = $state(ROWS);
  let creating = $state(false);
  let rotating = $state.raw<KeyInfo | null>(null);
  let revoking = $state.raw<KeyInfo | null>(null);
  /** Administrators and auditors see the keys of all users, others their own. */
  const hasAll = $derived(session.readsRecords);

  /** A key does not tell whether its owner was deactivated or has expired. */
  const hasBlocked = $derived(hasAll && all?.some((key) => key.is_user_deactivated));
  const owners = polled(() => null, async (signal) => (hasBlocked ? users.list({ signal }) : []));
  const hasExpired = (owner?: string | null) => owners.data?.some(({ name, expires_at }) => name === owner && expires_at && Date.parse(expires_at) <= now());

  const found = $derived.by(() => {
    const words = search.trim().toLowerCase();
    return (all ?? []).filter((key) => `${key.name} ${key.user ?? ""} ${key.role} ${key.hint} ${key.grant?.client_name ?? ""} ${key.grant?.site ?? ""}`.toLowerCase().includes(words));
  });

  function read() {
    if (onchange) onchange();
    else list.read();
  }
</script>

{#snippet create(look: string)}<button type="button" class="btn {look} ml-auto" onclick={() => (creating = true)} {@attach addsFromAddress("key")}><Plus class="size-4" aria-hidden="true" />Create key</button>{/snippet}
{#if !client}
  <div class="mb-4 flex flex-wrap items-center gap-3">
    {#if all?.length}<QuerySearch label={hasAll ? "Search keys and owners" : "Search keys"} class="w-full sm:w-72" />{/if}
    {@render create("btn-primary")}
  </div>
{/if}

<section class="panel" aria-label="API keys" aria-busy={list.loading && !all}>
  {#if client}<div class="panel-head"><h2>API keys and connected clients</h2>{#if client.user && session.may("admin")}{@render create("btn-small")}{/if}</div>{/if}
  {#if !all}
    <Pending error={list.error} what="keys" again={read} />
  {:else if found.length === 0}
    <Empty title={all.length > 0 ? "No matching keys" : "No keys yet"} icon={KeyRound}>{all.length > 0 ? "Try other search terms." : "A key connects an MCP client or a script to Troupe. Create a separate key for each client. Clients that sign in also appear here."}</Empty>
  {:else}
    <Table label="API keys" caption="Keys">
      <thead>
        <tr>
          <th scope="col">Name</th>
          <th scope="col" class="hidden sm:table-cell">Owner</th>
          <th scope="col" class="hidden sm:table-cell">Role</th>
          <th scope="col" class="hidden md:table-cell">Restrictions</th>
          <th scope="col" class="hidden xl:table-cell">Tools shown</th>
          <th scope="col" class="hidden xl:table-cell">Key prefix</th>
          <th scope="col">Expires</th>
          <th scope="col" class="hidden xl:table-cell">Created by</th>
          <th scope="col" class="num hidden lg:table-cell">Last used</th>
          <th scope="col"><span class="sr-only">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each found.slice(0, rows) as key (key.id)}
          {const isExpired = $derived(key.expires_at != null && Date.parse(key.expires_at) <= now())}
          {const virtual = $derived(key.grant ? undefined : key.scope?.virtual_servers?.find((name) => !name.includes("*")))}
          <tr {...key.name === client?.key && MARKED}>
            <td class="max-w-64 min-w-28 break-words">
              {#if hasAll}<a class="link font-medium" href={clientHref(`key:${key.name}`)}>{key.name}</a>{:else}<span class="font-medium">{key.name}</span>{/if}
              {#if key.is_suspended}
                <StatusBadge status="suspended" />
                <span class="text-muted block text-xs">Refused while users' own {key.grant ? "clients" : "keys"} are turned off.</span>
              {/if}
              {#if key.grant}
                <span class="text-muted block text-xs">Connected client <bdi>{visibleText(key.grant.client_name)}</bdi> from {key.grant.site}, at {key.grant.address}</span>
                <span class="text-muted block text-xs lg:hidden">Last used: {moment(key.last_used_at, { absent: "never" })}</span>
              {/if}
              <span class="text-muted block text-xs sm:hidden">{[key.user, key.role].filter(Boolean).join(", ")}</span>
              {#if key.scope}<span class="text-muted block text-xs md:hidden">{scopeText(key.scope)}</span>{/if}
              <MissingNames table="keys" name={key.name} />
            </td>
            <td class="hidden break-words sm:table-cell">{key.user ?? "–"}{!key.is_user_deactivated ? "" : hasExpired(key.user) ? " (expired)" : " (deactivated)"}</td>
            <td class="hidden sm:table-cell"><span class="chip">{key.role}</span></td>
            <td class="text-muted hidden max-w-72 break-words md:table-cell">{scopeText(key.scope)}</td>
            <td class="text-muted hidden xl:table-cell" title={SHOWN[key.tools ?? "full"].text}>{SHOWN[key.tools ?? "full"].short}</td>
            <td class="text-muted hidden font-mono text-xs xl:table-cell">{key.grant ? "–" : key.hint}</td>
            <td class="text-muted whitespace-nowrap">
              {#if isExpired}<StatusBadge status="expired" />{:else}{key.expires_at ? moment(key.expires_at) : key.grant ? "when unused" : "never"}{/if}
            </td>
            <td class="text-muted hidden xl:table-cell">{key.created_by}</td>
            <td class="num text-muted hidden whitespace-nowrap lg:table-cell">{moment(key.last_used_at, { absent: "never" })}</td>
            <td class="text-right whitespace-nowrap">
              {#if session.may("admin") || !hasAll || key.user === session.me?.user}
                <RowMenu name={key.name} actions={{ "Connect a client": virtual !== undefined && (() => push(connectHref(virtual))), Rotate: !key.grant && (() => (rotating = key)), Revoke: () => (revoking = key) }} destructive="Revoke" />
              {/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
    <RowsFooter bind:shown={rows} step={ROWS} total={found.length} one="key" />
  {/if}
</section>

{#if creating}<NewKey owner={client?.user ?? ""} onclose={() => (creating = false)} oncreated={read} />{/if}
{#if rotating}
  <RotateKey
    key={rotating}
    onclose={() => {
      rotating = null;
      read();
    }}
  />
{/if}
{#if revoking}<RevokeKey revoked={revoking} onclose={() => (revoking = null)} onrevoked={read} />{/if}
