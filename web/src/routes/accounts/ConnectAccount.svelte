<script lang="ts">
  // Connects an account at a server: with values such as a token, by a login at the service or, for programs, with an OAuth client.
  import { untrack } from "svelte";
  import { accounts } from "$lib/accounts/api";
  import { leaveToLogIn } from "$lib/accounts/login";
  import type { ServerAccount } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";
  import Problem from "../../components/Problem.svelte";

  let {
    account,
    user,
    chat,
    onclose,
    ontried,
  }: {
    account: ServerAccount;
    user: string | null;
    chat: string | null;
    onclose: () => void;
    ontried: (account: ServerAccount) => void;
  } = $props();

  const id = $props.id();
  const way = $derived(account.values.length > 0 ? "values" : user === null ? "login" : "client");
  let entered = $state<Record<string, string>>(untrack(() => Object.fromEntries(account.values.map(({ name }) => [name, ""]))));
  let clientId = $state("");
  let clientSecret = $state("");
  let scopes = $state("");
  /** Why the server does not accept the values that were entered last. */
  let rejection = $state<string | null>(null);
  let busy = $state(false);
  let error = $state<Error | null>(null);
  /** Values left empty stay as they are. */
  const filled = $derived(Object.fromEntries(Object.entries(entered).filter(([, value]) => value !== "")));
  const isReady = $derived(way !== "values" || Object.keys(filled).length > 0);

  async function connect(event: SubmitEvent) {
    event.preventDefault();
    busy = true;
    error = null;
    try {
      if (way === "values") {
        const tried = await accounts.enter(account.server, filled, user);
        for (const name of Object.keys(entered)) entered[name] = "";
        rejection = tried.is_rejected ? (tried.problem ?? "") : null;
        ontried(tried);
      } else if (way === "login") {
        await leaveToLogIn(account, chat);
      } else {
        const asked = scopes.split(/[\s,]+/).filter(Boolean);
        await accounts.logIn(account.server, user, { grant: "client_credentials", client_id: clientId.trim(), client_secret: clientSecret, ...(asked.length > 0 && { scopes: asked }) });
        clientSecret = "";
        ontried({ ...account, is_connected: true, is_untested: false, problem: null });
      }
    } catch (reason) {
      error = reason as Error;
    } finally {
      busy = false;
    }
  }
</script>

<Dialog title="Connect {account.title} account" {onclose}>
  <form id="{id}-form" class="space-y-4 text-sm" onsubmit={connect}>
    {#if way === "login"}
      <p class="leading-relaxed">Log in to the service with your own account. Troupe uses this account only for your calls.</p>
    {:else if way === "values"}
      {#each account.values as value, index (value.name)}
        <div>
          <label class="label" for="{id}-{value.name}">{value.name}</label>
          <!-- svelte-ignore a11y_autofocus -->
          <input
            id="{id}-{value.name}"
            class="field font-mono"
            type="password"
            autocomplete="new-password"
            required={!value.is_set}
            autofocus={index === 0}
            placeholder={value.is_set ? "•••••••• saved; type to replace" : undefined}
            aria-describedby="{id}-hint"
            bind:value={entered[value.name]}
          />
        </div>
      {/each}
      <p id="{id}-hint" class="hint">Create a token in the settings of the service. Troupe tests the credentials, stores them encrypted and never shows them again.</p>
    {:else}
      <div>
        <label class="label" for="{id}-client">Client ID</label>
        <!-- svelte-ignore a11y_autofocus -->
        <input id="{id}-client" class="field font-mono" required autofocus autocomplete="off" spellcheck="false" bind:value={clientId} />
        <p class="hint">OAuth client ID of {user}, for a login without a browser (client credentials grant).</p>
      </div>
      <div>
        <label class="label" for="{id}-secret">Client secret</label>
        <input id="{id}-secret" class="field font-mono" type="password" required autocomplete="new-password" bind:value={clientSecret} />
        <p class="hint">Troupe stores the client secret encrypted and never shows it again.</p>
      </div>
      <div>
        <label class="label" for="{id}-scopes">Scopes</label>
        <input id="{id}-scopes" class="field font-mono" autocomplete="off" spellcheck="false" placeholder="default: the scopes that the server requests" bind:value={scopes} />
      </div>
    {/if}
    {#if error}
      <Problem {error} what="Account not connected" />
    {:else if rejection !== null && !busy}
      <Problem error={new Error(rejection)} what="The server does not accept these values" />
      <p>{account.is_connected ? "Nothing was saved. Your former credentials stay in use." : "Nothing was saved."}</p>
    {/if}
  </form>
  {#snippet footer()}
    <button type="button" class="btn" onclick={onclose}>Cancel</button>
    <button type="submit" form="{id}-form" class="btn btn-primary" disabled={busy || !isReady}>{busy ? "Connecting …" : way === "login" ? "Log in" : "Connect"}</button>
  {/snippet}
</Dialog>
