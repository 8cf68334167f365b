<script lang="ts">
  // A key and a configuration for one client, and a tick at its first request.
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import { keys } from "$lib/access/api";
  import { get } from "$lib/api";
  import { type Client, CLIENTS, HOSTED_CLIENTS, type HostedClient } from "$lib/clients";
  import { polled } from "$lib/polled.svelte";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { CreatedKey, KeyInfo, Page } from "$lib/types";
  import CopyBox from "../../components/CopyBox.svelte";
  import LocalOnly from "../../components/LocalOnly.svelte";
  import Problem from "../../components/Problem.svelte";
  import HostedSteps from "./HostedSteps.svelte";

  const base = session.addressOf("/").replace(/\/$/, "");
  const choices = [...HOSTED_CLIENTS, ...CLIENTS];
  const created = new Resource<CreatedKey>();
  let client = $state.raw<Client | HostedClient>(CLIENTS[0]);
  let name = $derived(`${client.name} of ${session.me?.name}`);

  const isUsed = polled(1_000, async (signal) => {
    const key = created.data;
    return key && (await get<Page<KeyInfo>>("/keys", { search: key.name }, { signal })).items.some(({ id, last_used_at }) => id === key.id && last_used_at);
  });

  function create(event: SubmitEvent) {
    event.preventDefault();
    void created.load(() => keys.add({ name: name.trim(), role: "user", for_caller: true }));
  }
</script>

<svelte:head><title>Connect a client · Troupe</title></svelte:head>
<div class="h-full overflow-y-auto">
  <div class="mx-auto max-w-3xl space-y-4 p-4 text-sm md:p-6">
    <h1>Connect a client</h1>
    <p class="text-muted">A client reaches the tools of all your servers at one address. Each client signs in or gets an API key of its own, with the role user.</p>
    <form class="panel flex flex-wrap items-end gap-3 p-4" onsubmit={create}>
      <div class="flex-1 basis-48">
        <label class="label" for="client">Client</label>
        <select id="client" class="field" bind:value={client}>{#each choices as choice (choice.name)}<option value={choice}>{choice.name}</option>{/each}</select>
      </div>
      {#if "configuration" in client}
        <div class="flex-1 basis-48"><label class="label" for="key-name">Name of the key</label><input id="key-name" class="field" required autocomplete="off" bind:value={name} /></div>
        <button type="submit" class="btn btn-primary" disabled={created.loading || created.data?.name === name.trim()}>Create key</button>
      {/if}
    </form>
    {#if "steps" in client}
      <HostedSteps {client} url="{base}/mcp" />
    {:else}
      {#if created.error}<Problem error={created.error} what="The key was not created" />{/if}
      <section class="panel space-y-3 p-4" aria-label="Configuration">
        <p class="break-words">{client.place}. Then restart the client.</p>
        <CopyBox text={client.configuration(base, created.data?.key ?? "YOUR_KEY")} label="Copy configuration" />
        <LocalOnly url={base} what="address" />
        <p role="status" class={["flex items-center gap-2", isUsed.data ? "text-ok font-medium" : "text-muted"]}>
          {#if isUsed.data}<CircleCheck class="size-4 shrink-0" aria-hidden="true" />{created.data?.name} is connected.
          {:else if created.data}Waiting for the first request. Troupe does not show the key again.
          {:else}Create a key, or put one that you have in place of YOUR_KEY.{/if}
        </p>
      </section>
      {#if session.me?.issues_tokens}
        <section class="panel space-y-3 p-4" aria-label="Sign-in">
          <p>An MCP client that supports OAuth needs no key. Enter only this URL, and allow the connection when the client opens your browser.</p>
          <CopyBox text="{base}/mcp" label="Copy URL" />
        </section>
      {/if}
    {/if}
  </div>
</div>
