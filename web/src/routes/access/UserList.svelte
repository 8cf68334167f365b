<script lang="ts">
  import Bot from "@lucide/svelte/icons/bot";
  import Plus from "@lucide/svelte/icons/plus";
  import UserIcon from "@lucide/svelte/icons/user";
  import Users from "@lucide/svelte/icons/users";
  import { accessRules, groups, users } from "$lib/access/api";
  import { listRule, listText, ownList } from "$lib/access/server-lists";
  import { path } from "$lib/api";
  import { write } from "$lib/changes/write";
  import { now } from "$lib/clock.svelte";
  import { clientHref } from "$lib/console/addresses";
  import { moment } from "$lib/format";
  import { plainWarning } from "$lib/messages";
  import { followed, polled } from "$lib/polled.svelte";
  import { addsFromAddress, param } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { User } from "$lib/types";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Empty from "../../components/Empty.svelte";
  import Managed from "../../components/Managed.svelte";
  import Pending from "../../components/Pending.svelte";
  import RowsFooter from "../../components/RowsFooter.svelte";
  import QuerySearch from "../../components/QuerySearch.svelte";
  import RowMenu from "../../components/RowMenu.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Table from "../../components/Table.svelte";
  import WithCode from "../../components/WithCode.svelte";
  import HistoryDialog from "./HistoryDialog.svelte";
  import InviteUser from "./InviteUser.svelte";
  import LinkedAccounts from "./LinkedAccounts.svelte";
  import NewKey from "./NewKey.svelte";
  import UserDialog from "./UserDialog.svelte";

  const ROWS = 100;
  /** How the names of accounts of the authorization server begin. */
  const ACCOUNT = "oauth:";
  const list = followed(async (signal) => {
    const [all, known, rules] = await Promise.all([users.list({ signal }), groups.list({ signal }), accessRules.list({ signal })]);
    return { users: all, groups: known, rules };
  });
  const search = $derived(param("search"));
  let rows = $state(ROWS);
  let adding = $state(false);
  let editing = $state.raw<User | null>(null);
  let inviting = $state<string | null>(null);
  let owner = $state<string | null>(null);
  let deactivating = $state<string | null>(null);
  let linking = $state<string | null>(null);
  let tracing = $state<string | null>(null);
  let removing = $state<string | null>(null);
  /** The user who was just added. The dialog for the invitation or key would cover a passing notice about servers that stay closed. */
  let newest = $state<string | null>(null);
  const closed = polled(() => null, async (signal) => {
    const caller = `user:${newest}`;
    const own = newest === null ? undefined : ownList(list.data?.rules ?? [], caller);
    return own?.except_servers ? (await accessRules.preview({ add: listRule(caller, own.except_servers, own) }, { signal })).warnings : [];
  });

  const found = $derived.by(() => {
    const words = search.trim().toLowerCase();
    return (list.data?.users ?? []).filter((user) => [user.name, user.kind, user.role, ...user.member_of].join(" ").toLowerCase().includes(words));
  });

  const unlinked = $derived((list.data?.users ?? []).filter((user) => user.created_by.startsWith(ACCOUNT)).map((user) => user.name));
  const linked = $derived(list.data?.users.find((user) => user.name === linking));

  /** The first thing that a new user needs: a person a link, a program a key. */
  function saved(user?: User) {
    list.read();
    if (!user) return;
    newest = user.name;
    if (user.kind === "person") inviting = user.name;
    else owner = user.name;
  }
  const deactivation = (name: string, is_deactivated: boolean) => ({ method: "PATCH", path: path`/users/${name}`, body: { is_deactivated } }) as const;
  async function activate(name: string) {
    try {
      await write({ subject: `user ${name}`, action: "Activate", request: deactivation(name, false) });
      list.read();
      toasts.ok(`${name} activated`);
    } catch (error) {
      toasts.failed("User not activated", error);
    }
  }
  function changesOf(user: User, isExpired: boolean) {
    const { name, is_deactivated = false, accounts = [] } = user;
    const isActive = !isExpired && !is_deactivated;
    return {
      Edit: () => (editing = user),
      "Change end date": isExpired && (() => (editing = user)),
      "Create invitation link": isActive && (() => (inviting = name)),
      "Create key": isActive && (() => (owner = name)),
      "Linked accounts": (accounts.length > 0 || unlinked.some((other) => other !== name)) && (() => (linking = name)),
      Deactivate: !is_deactivated && (() => (deactivating = name)),
      Activate: is_deactivated && !isExpired && (() => activate(name)),
    };
  }
</script>

<div class="mb-4 flex flex-wrap items-center gap-3">
  {#if list.data && list.data.users.length > 0}<QuerySearch label="Search users" class="w-full sm:w-72" />{/if}
  {#if session.may("admin")}<button type="button" class="btn btn-primary ml-auto" onclick={() => (adding = true)} {@attach addsFromAddress("user")}><Plus class="size-4" aria-hidden="true" />Add user</button>{/if}
</div>

{#if closed.data?.length}
  <div role="status" class="bg-warn-soft border-warn/40 mb-4 space-y-1 rounded-lg border p-3 text-sm break-words">
    {#each closed.data as warning, index (index)}<p><WithCode text={plainWarning(warning)} /></p>{/each}
    <a class="link underline" href="#/access/rules">Access rules</a>
  </div>
{/if}
<section class="panel" aria-label="Users" aria-busy={list.loading && !list.data}>
  {#if !list.data}
    <Pending error={list.error} what="users" again={list.read} />
  {:else if found.length === 0}
    <Empty title={list.data.users.length > 0 ? "No matching users" : "No users yet"} icon={Users}>
      {#if list.data.users.length > 0}
        Try other search terms.
      {:else}
        A user is a person or a program with conversations, documents and keys of its own. Add the people who share Troupe, and send each an invitation link.
      {/if}
    </Empty>
  {:else}
    <Table label="Users">
      <thead>
        <tr>
          <th scope="col">User</th>
          <th scope="col">Role</th>
          <th scope="col" class="hidden sm:table-cell">Groups</th>
          <th scope="col" class="hidden lg:table-cell">Created by</th>
          <th scope="col" class="num hidden md:table-cell">Created</th>
          <th scope="col"><span class="sr-only">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each found.slice(0, rows) as user (user.id)}
          {const memberships = $derived(user.member_of)}
          {const servers = $derived(ownList(list.data.rules, `user:${user.name}`)?.except_servers)}
          {const isExpired = $derived(user.expires_at != null && Date.parse(user.expires_at) <= now())}
          <tr>
            <td class="w-full max-w-0 min-w-40 sm:w-1/3">
              <span class="flex items-center gap-2">
                {#if user.kind === "program"}<Bot class="text-muted size-4 shrink-0" aria-label="Program" />{:else}<UserIcon class="text-muted size-4 shrink-0" aria-label="Person" />{/if}
                <a class={["link truncate font-medium", (user.is_deactivated || isExpired) && "text-muted"]} href={clientHref(user.name)} title={user.name}>{user.name}</a>
                <Managed table="users" name={user.name} />
                {#if isExpired}<StatusBadge status="expired" />{:else if user.is_deactivated}<StatusBadge status="deactivated" />{/if}
              </span>
              {#if servers}<span class="text-muted mt-0.5 block truncate pl-6 text-xs" title={listText(servers)}>May use {listText(servers)}</span>{/if}
              {#if user.expires_at}<span class="text-muted mt-0.5 block pl-6 text-xs">{isExpired ? "Expired" : "Expires"} {moment(user.expires_at)}</span>{/if}
              {#if memberships.length > 0}<span class="text-muted mt-0.5 block truncate pl-6 text-xs sm:hidden">{memberships.join(", ")}</span>{/if}
            </td>
            <td><span class="chip">{user.role}</span></td>
            <td class="hidden sm:table-cell">
              <span class="flex flex-wrap gap-1">{#each memberships as group (group)}<span class="chip">{group}</span>{:else}<span class="text-faint">–</span>{/each}</span>
            </td>
            <td class="text-muted hidden lg:table-cell">{user.created_by}</td>
            <td class="num text-muted hidden whitespace-nowrap md:table-cell">{moment(user.created_at)}</td>
            <td class="w-10">
              {#if session.may("admin")}
                <RowMenu name={user.name} actions={{ ...changesOf(user, isExpired), History: () => (tracing = user.name), Remove: () => (removing = user.name) }} />
              {:else}
                <button type="button" class="btn btn-small" aria-label="History of {user.name}" onclick={() => (tracing = user.name)}>History</button>
              {/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
    <RowsFooter bind:shown={rows} step={ROWS} total={found.length} one="user" />
  {/if}
</section>

{#if adding || editing}
  {const names = $derived((list.data?.groups ?? []).map((group) => group.name))}
  <UserDialog user={editing} groups={names} rules={list.data?.rules ?? []} onclose={() => ((adding = false), (editing = null))} onsaved={saved} />
{/if}
{#if linked}<LinkedAccounts user={linked} unlinked={unlinked.filter((name) => name !== linking)} onchanged={list.read} onclose={() => (linking = null)} />{/if}
{#if tracing}<HistoryDialog name={tracing} object="users/{tracing}" onclose={() => (tracing = null)} />{/if}
{#if inviting}<InviteUser name={inviting} onclose={() => (inviting = null)} />{/if}
{#if owner}<NewKey {owner} onclose={() => (owner = null)} />{/if}
{#if deactivating}
  {const name = $derived(deactivating)}
  <ConfirmChange title="Deactivate {name}" action="Deactivate" onclose={() => (deactivating = null)} request={deactivation(name, true)} ondone={list.read}>
    <Managed table="users" {name} warns />
    <p>All nodes refuse the keys, sessions and accounts of {name} and close open connections. {name === session.me?.user ? "Only another administrator can activate you again." : `You can activate ${name} again at any time.`}</p>
  </ConfirmChange>
{/if}
{#if removing}
  {const name = $derived(removing)}
  <ConfirmChange title="Remove {name}" action="Remove" typed={name} request={{ method: "DELETE", path: path`/users/${name}` }} isGuarded done="{name} removed" ondone={list.read} onclose={() => (removing = null)}>
    <Managed table="users" {name} warns />
    <p>The keys and sessions of {name} are removed, too. To block {name} but keep the keys, deactivate the user instead.</p>
  </ConfirmChange>
{/if}
