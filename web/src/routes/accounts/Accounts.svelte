<script lang="ts">
  // The accounts at MCP servers that calls of the signed-in person use. Administrators also manage the accounts of programs.
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import Plug from "@lucide/svelte/icons/plug";
  import { untrack } from "svelte";
  import { push, router } from "svelte-spa-router";
  import { users } from "$lib/access/api";
  import { accounts, accountsPage } from "$lib/accounts/api";
  import { isComplete, leaveToLogIn, takePendingLogin } from "$lib/accounts/login";
  import { here } from "$lib/address";
  import { poll } from "$lib/poll";
  import { FOLLOW_MS } from "$lib/polled.svelte";
  import { redirect } from "$lib/redirect";
  import { owned } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { ServerAccount } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import Empty from "../../components/Empty.svelte";
  import PageFrame from "../../components/PageFrame.svelte";
  import Pending from "../../components/Pending.svelte";
  import Problem from "../../components/Problem.svelte";
  import AccountRow from "./AccountRow.svelte";
  import ConnectAccount from "./ConnectAccount.svelte";

  const id = $props.id();
  const list = owned<ServerAccount[]>();
  const programs = owned<string[]>();
  /** The login at a service from which the person has come back. */
  let returned = $state.raw(takePendingLogin());
  /** The server whose account was connected last. */
  let connectedAt = $state<string | null>(null);
  let disconnecting = $state.raw<ServerAccount | null>(null);

  const query = $derived(new URLSearchParams(router.querystring ?? ""));
  const wanted = $derived(query.get("connect"));
  const user = $derived(query.get("user"));
  const chat = $derived(query.get("chat"));
  const connecting = $derived(list.data?.find(({ server }) => server === wanted));
  const interrupted = $derived(list.data?.find(({ server }) => server === returned?.server));
  const owners = $derived([...new Set([...(user === null ? [] : [user]), ...(programs.data ?? [])])].sort());
  const title = $derived(user === null ? "My accounts" : `Accounts of ${user}`);

  $effect(() => {
    user;
    list.clear();
    connectedAt = null;
    read();
    return poll(FOLLOW_MS, read, list);
  });
  $effect(() => {
    const login = returned;
    if (login && interrupted && isComplete(login, interrupted)) untrack(() => connected(interrupted, login.chat));
  });
  if (session.may("admin")) readPrograms();

  function read() {
    void list.load((signal) => accounts.list(user, { signal }));
  }
  function readPrograms() {
    void programs.load(async (signal) => (await users.list({ signal })).filter(({ kind }) => kind === "program").map(({ name }) => name));
  }

  function connected(account: ServerAccount, chat: string | null) {
    returned = null;
    if (chat === null) {
      connectedAt = account.title;
    } else {
      toasts.ok(`${account.title} account connected`);
      void redirect(`/chat/${encodeURIComponent(chat)}`);
    }
  }

  /** Opens the form, or the login page of the service. */
  async function connect(account: ServerAccount) {
    if (account.values.length > 0 || user !== null) return push(accountsPage({ connect: account.server, user, chat }));
    try {
      await leaveToLogIn(account, chat);
    } catch (error) {
      toasts.failed("Login not started", error);
    }
  }

  function closeForm() {
    void redirect(accountsPage({ user, chat }));
  }

  /** The server was tried with new credentials. */
  function tried(account: ServerAccount) {
    read();
    if (account.is_rejected) return;
    // The row says that the values are untested, or what else is wrong.
    if (account.is_untested || account.problem) return closeForm();
    if (chat === null) closeForm();
    connected(account, chat);
  }
</script>

<svelte:head><title>{title} · Troupe</title></svelte:head>
<PageFrame {title} back={chat === null ? undefined : { text: "Back to the chat", href: `#/chat/${encodeURIComponent(chat)}` }} layout="max-w-3xl space-y-4">
  {#snippet head()}
    <h1 class="min-w-0 truncate"><bdi>{title}</bdi></h1>
    {#if owners.length > 0}
      <div class="flex items-center gap-2 sm:ml-auto">
        <label class="text-muted text-sm" for="{id}-user">Account owner</label>
        <select id="{id}-user" class="field w-auto max-w-56" value={user ?? ""} onchange={(event) => push(accountsPage({ user: event.currentTarget.value }))}>
          <option value="">Me</option>
          {#each owners as name (name)}<option value={name}>{name}</option>{/each}
        </select>
      </div>
    {/if}
    {#if user === null && !session.me?.is_restricted}
      <a class={["btn", owners.length === 0 && "sm:ml-auto"]} href={here("/api/v1/me/data")} download>Download my data</a>
    {/if}
  {/snippet}
  <div aria-live="polite">
    {#if connectedAt !== null}
      <p class="bg-ok-soft border-ok/40 flex items-start gap-3 rounded-lg border p-3 text-sm">
        <CircleCheck class="text-ok mt-0.5 size-4 shrink-0" aria-hidden="true" />
        <span class="min-w-0 break-words">{connectedAt} account connected.{user === null ? " If an MCP client sent you here, repeat your request in that client." : ""}</span>
      </p>
    {/if}
  </div>
  {#if returned && interrupted && !isComplete(returned, interrupted)}
    {const account = $derived(interrupted)}
    <Problem error={new Error(`The login to ${account.title} was not completed.`)} what="Account not connected" again={() => connect(account)} />
  {/if}
  {#if wanted !== null && list.data && !connecting}
    <Problem error={new Error(`Server ${wanted} uses one account for all callers, or you have no access to this server.`)} what="No account to connect" />
  {/if}
  {#if programs.error}<Problem error={programs.error} what="The account owners could not be loaded" again={readPrograms} />{/if}
  <section class="panel" aria-label={title}>
    <p class="panel-head text-muted text-sm">
      {user === null ? "Calls to these MCP servers use your own account." : `Calls to these MCP servers use ${user}'s own account.`}
    </p>
    {#if !list.data}
      <Pending error={list.error} what="accounts" again={read} />
    {:else if list.data.length === 0}
      <Empty title="No server requires an account" icon={Plug}>
        {#if session.may("admin")}To let people use their own accounts, edit a server in the registry and choose “Each caller's own account”.{/if}
      </Empty>
    {:else}
      <ul class="divide-line divide-y">
        {#each list.data as account (account.server)}
          <AccountRow {account} onconnect={() => connect(account)} ondisconnect={() => (disconnecting = account)} />
        {/each}
      </ul>
    {/if}
  </section>
</PageFrame>

{#if connecting}
  {#key connecting.server}
    <ConnectAccount account={connecting} {user} {chat} onclose={closeForm} ontried={tried} />
  {/key}
{/if}
{#if disconnecting}
  {const { server, title } = $derived(disconnecting)}
  <Confirm
    title="Disconnect {title} account"
    action="Disconnect"
    onclose={() => (disconnecting = null)}
    onconfirm={async () => {
      const done = `${title} account disconnected`; // the dialog may be closed before the response
      await accounts.disconnect(server, user);
      toasts.ok(done);
      connectedAt = null;
      read();
    }}
  >
    <p>Troupe deletes the credentials and closes the connection. Calls to this server fail until an account is connected again.</p>
  </Confirm>
{/if}
