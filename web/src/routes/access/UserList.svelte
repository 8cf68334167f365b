<script lang="ts">
  import Bot from "@lucide/svelte/icons/bot";
  import EllipsisVertical from "@lucide/svelte/icons/ellipsis-vertical";
  import Plus from "@lucide/svelte/icons/plus";
  import UserIcon from "@lucide/svelte/icons/user";
  import Users from "@lucide/svelte/icons/users";
  import { accessRules, groups, users } from "$lib/access/api";
  import { listRule, listText, ownList } from "$lib/access/server-lists";
  import { now } from "$lib/clock.svelte";
  import { clientHref } from "$lib/console/addresses";
  import { moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { addsFromAddress, param } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { User } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import Empty from "../../components/Empty.svelte";
  import Managed from "../../components/Managed.svelte";
  import Menu from "../../components/Menu.svelte";
  import Pending from "../../components/Pending.svelte";
  import RowsFooter from "../../components/RowsFooter.svelte";
  import QuerySearch from "../../components/QuerySearch.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Table from "../../components/Table.svelte";
  import InviteUser from "./InviteUser.svelte";
  import NewKey from "./NewKey.svelte";
  import UserDialog from "./UserDialog.svelte";

  const ROWS = 100;
  /** How the names of accounts of the authorization server begin. */
  const ACCOUNT = "oauth:";
  const list = polled(() => null, async (signal) => {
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

  /** The first thing that a new user needs: a person a link, a program a key. */
  function added(user: User) {
    list.read();
    newest = user.name;
    if (user.kind === "person") inviting = user.name;
    else owner = user.name;
  }
  async function setDeactivated(name: string, is_deactivated: boolean) {
    await users.change(name, { is_deactivated });
    list.read();
  }
  async function activate(name: string) {
    try {
      await setDeactivated(name, false);
      toasts.ok(`${name} activated`);
    } catch (error) {
      toasts.failed("User not activated", error);
    }
  }
</script>

<div class="mb-4 flex flex-wrap items-center gap-3">
  {#if list.data && list.data.users.length > 0}<QuerySearch label="Search users" class="w-full sm:w-72" />{/if}
  {#if session.may("admin")}<button type="button" class="btn btn-primary ml-auto" onclick={() => (adding = true)} {@attach addsFromAddress("user")}><Plus class="size-4" aria-hidden="true" />Add user</button>{/if}
</div>

{#if closed.data?.length}
  <div role="status" class="bg-warn-soft border-warn/40 mb-4 space-y-1 rounded-lg border p-3 text-sm break-words">
    {#each closed.data as warning, index (index)}<p>{warning}</p>{/each}
    <a class="link underline" href="#/access/rules">Access rules</a>
  </div>
{/if}
<section class="panel" aria-label="Users" aria-busy={list.loading}>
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
          {const hasEnded = $derived(user.expires_at != null && Date.parse(user.expires_at) <= now())}
          <tr>
            <td class="w-full max-w-0 min-w-40 sm:w-1/3">
              <span class="flex items-center gap-2">
                {#if user.kind === "program"}<Bot class="text-muted size-4 shrink-0" aria-label="Program" />{:else}<UserIcon class="text-muted size-4 shrink-0" aria-label="Person" />{/if}
                <a class={["link truncate font-medium", (user.is_deactivated || hasEnded) && "text-muted"]} href={clientHref(user.name)} title={user.name}>{user.name}</a>
                <Managed table="users" name={user.name} />
                {#if user.is_deactivated}<StatusBadge status="deactivated" />{:else if hasEnded}<StatusBadge status="ended" />{/if}
              </span>
              {#if servers}<span class="text-muted mt-0.5 block truncate pl-6 text-xs" title={listText(servers)}>May use {listText(servers)}</span>{/if}
              {#if user.expires_at}<span class="text-muted mt-0.5 block pl-6 text-xs">{hasEnded ? "Ended" : "Ends"} {moment(user.expires_at)}</span>{/if}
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
                <Menu label="Actions for {user.name}" triggerClass="btn btn-quiet btn-small btn-icon">
                  {#snippet trigger()}<EllipsisVertical class="size-4" aria-hidden="true" />{/snippet}
                  {#snippet children(close)}
                    {const item = "btn btn-quiet w-full justify-start"}
                    <button type="button" class={item} onclick={() => (close(), (editing = user))}>Edit</button>
                    {#if hasEnded}
                      <button type="button" class={item} onclick={() => (close(), (editing = user))}>Change end date</button>
                    {:else if !user.is_deactivated}
                      <button type="button" class={item} onclick={() => (close(), (inviting = user.name))}>Create invitation link</button>
                      <button type="button" class={item} onclick={() => (close(), (owner = user.name))}>Create key</button>
                    {/if}
                    {#if !user.is_deactivated}
                      <button type="button" class={item} onclick={() => (close(), (deactivating = user.name))}>Deactivate</button>
                    {:else if !hasEnded}
                      <button type="button" class={item} onclick={() => (close(), activate(user.name))}>Activate</button>
                    {/if}
                    <button type="button" class="{item} text-bad" onclick={() => (close(), (removing = user.name))}>Remove</button>
                  {/snippet}
                </Menu>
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
  {const accounts = $derived((list.data?.users ?? []).filter((user) => user.created_by.startsWith(ACCOUNT) && user !== editing).map((user) => user.name))}
  <UserDialog user={editing} groups={names} {accounts} rules={list.data?.rules ?? []} onclose={() => ((adding = false), (editing = null))} onsaved={editing ? list.read : added} />
{/if}
{#if inviting}<InviteUser name={inviting} onclose={() => (inviting = null)} />{/if}
{#if owner}<NewKey {owner} onclose={() => (owner = null)} />{/if}
{#if deactivating}
  {const name = $derived(deactivating)}
  <Confirm title="Deactivate {name}" action="Deactivate" onclose={() => (deactivating = null)} onconfirm={() => setDeactivated(name, true)}>
    <Managed table="users" {name} warns />
    <p>All nodes refuse the keys, sessions and accounts of {name} and close open connections. You can activate {name} again at any time.</p>
  </Confirm>
{/if}
{#if removing}
  {const name = $derived(removing)}
  <Confirm
    title="Remove {name}"
    action="Remove"
    typed={name}
    onclose={() => (removing = null)}
    onconfirm={async () => {
      const removed = name; // the dialog may be closed before the response
      await users.remove(removed);
      toasts.ok(`${removed} removed`);
      list.read();
    }}
  >
    <Managed table="users" {name} warns />
    <p>The keys and sessions of {name} are removed, too. To block {name} but keep the keys, deactivate the user instead.</p>
  </Confirm>
{/if}
