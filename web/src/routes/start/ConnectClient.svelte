<script lang="ts">
  // A key and a configuration for one client, and a tick at its first request.
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import { keys } from "$lib/access/api";
  import { knownVirtualServers } from "$lib/access/known";
  import { get, path } from "$lib/api";
  import { type Client, CLIENTS, HOSTED_CLIENTS, type HostedClient, loginCommands } from "$lib/clients";
  import { polled } from "$lib/polled.svelte";
  import { param, setParams } from "$lib/query";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { CreatedKey, KeyInfo, LoginOptions, Page } from "$lib/types";
  import CopyBox from "../../components/CopyBox.svelte";
  import LocalOnly from "../../components/LocalOnly.svelte";
  import Problem from "../../components/Problem.svelte";
  import HostedSteps from "./HostedSteps.svelte";

  const KEY_NAME_MAX = 64;
  const base = session.addressOf("/").replace(/\/$/, "");
  const virtual = $derived(param("virtual"));
  const url = $derived(base + (virtual ? path`/mcp/virtual/${virtual}` : "/mcp"));
  const known = polled(() => null, knownVirtualServers);
  const virtualNames = $derived([...new Set([...(known.data ?? []), virtual])].filter(Boolean));
  const choices = $derived([...HOSTED_CLIENTS, ...CLIENTS.filter(({ reachesOnlyAll }) => !(virtual && reachesOnlyAll))]);
  const signIn = polled(() => null, (signal) => get<LoginOptions>("/login", undefined, { signal }));
  const hasSingleSignOn = $derived(Boolean(signIn.data?.accounts?.length));
  const created = new Resource<CreatedKey>();
  let chosen = $state.raw<Client | HostedClient>(CLIENTS[0]);
  const client = $derived(choices.includes(chosen) ? chosen : CLIENTS[0]);
  let name = $derived(`${client.name} of ${session.me?.name}${virtual && ` for ${virtual}`}`.slice(0, KEY_NAME_MAX));
  /** The name that was asked for. The node gives another one if a key of another user has it. */
  let createdAs = $state("");

  const isUsed = polled(1_000, async (signal) => {
    const key = created.data;
    return key && (await get<Page<KeyInfo>>("/keys", { search: key.name }, { signal })).items.some(({ id, last_used_at }) => id === key.id && last_used_at);
  });

  function create(event: SubmitEvent) {
    event.preventDefault();
    createdAs = name.trim();
    void created.load(() => keys.add({ name: name.trim(), role: "user", for_caller: true, ...(virtual && { scope: { virtual_servers: [virtual] } }) }));
  }
  function chooseServers(name: string) {
    // The key works only at the address for which it was created.
    created.clear();
    setParams({ virtual: name });
  }
</script>

{#snippet keyFields()}
  {#if "configuration" in client}
    <div class="flex-1 basis-48"><label class="label" for="key-name">Name of the key</label><input id="key-name" class="field" required autocomplete="off" bind:value={name} /></div>
    <button type="submit" class="btn btn-primary" disabled={created.loading || (created.data && createdAs === name.trim())}>Create key</button>
  {/if}
{/snippet}

<svelte:head><title>Connect a client · Troupe</title></svelte:head>
<div class="h-full overflow-y-auto">
  <div class="mx-auto max-w-3xl space-y-4 p-4 text-sm md:p-6">
    <h1>Connect a client</h1>
    <p class="text-muted">{virtual ? `A client reaches the tools of ${virtual}, and a key from this page works only there. If your client is not listed, choose “Other MCP client”.` : "A client reaches the tools of all your servers at one address."} Each client signs in or gets an API key of its own, with the role user.</p>
    <form class="panel flex flex-wrap items-end gap-3 p-4" onsubmit={create}>
      <div class="flex-1 basis-48">
        <label class="label" for="client">Client</label>
        <select id="client" class="field" bind:value={() => client, (choice) => (chosen = choice)}>{#each choices as choice (choice.name)}<option value={choice}>{choice.name}</option>{/each}</select>
      </div>
      {#if virtualNames.length > 0}
        <div class="flex-1 basis-48">
          <label class="label" for="servers">Servers</label>
          <select id="servers" class="field" bind:value={() => virtual, chooseServers}>
            <option value="">All my servers</option>
            {#each virtualNames as name (name)}<option value={name}>Virtual server {name}</option>{/each}
          </select>
        </div>
      {/if}
      {#if !hasSingleSignOn}{@render keyFields()}{/if}
    </form>
    {#if "steps" in client}
      <HostedSteps {client} {url} />
    {:else}
      {#if hasSingleSignOn}
        {#if !client.needsKey}
          <div class="grid gap-4 md:grid-cols-2">
            <section class="panel min-w-0 space-y-3 p-4" aria-label="Sign-in">
              <h2>Sign in from the client</h2>
              <p>Enter only this URL, and sign in when the client opens your browser. All windows of the client share their state at a server, such as a browser's page.</p>
              <CopyBox text={url} label="Copy URL" />
            </section>
            {#if client.id && !virtual}
              <section class="panel min-w-0 space-y-3 p-4" aria-label="Separate windows">
                <h2>Keep its windows apart</h2>
                <p>With <a class="link" href="#/manual/install">the program troupe</a> on your machine, each window has its own state. These commands sign you in through your browser.</p>
                <CopyBox text={loginCommands(client.id, base)} label="Copy commands" />
              </section>
            {/if}
          </div>
        {/if}
        <form class="panel flex flex-wrap items-end gap-3 p-4" onsubmit={create}><h2 class="basis-full">Use an API key</h2>{@render keyFields()}</form>
      {/if}
      {#if created.error}<Problem error={created.error} what="The key was not created" />{/if}
      <section class="panel space-y-3 p-4" aria-label="Configuration">
        <p class="break-words">{client.place}. Then restart the client.</p>
        <CopyBox text={client.configuration(url, created.data?.key ?? "YOUR_KEY", base)} label="Copy configuration" />
        <LocalOnly url={base} what="address" />
        <p role="status" class={["flex items-center gap-2", isUsed.data ? "text-ok font-medium" : "text-muted"]}>
          {#if isUsed.data}<CircleCheck class="size-4 shrink-0" aria-hidden="true" />{created.data?.name} is connected.
          {:else if created.data}Waiting for the first request. Troupe does not show the key again.
          {:else}Create a key, or put one that you have in place of YOUR_KEY.{/if}
        </p>
      </section>
      {#if session.me?.issues_tokens && !hasSingleSignOn}
        <section class="panel space-y-3 p-4" aria-label="Sign-in">
          <p>An MCP client that supports OAuth needs no key. Enter only this URL, and allow the connection when the client opens your browser.</p>
          <CopyBox text={url} label="Copy URL" />
        </section>
      {/if}
    {/if}
  </div>
</div>
