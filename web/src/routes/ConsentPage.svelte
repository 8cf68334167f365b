<script lang="ts">
  // Asks the signed-in person whether an MCP client may connect. The node checks the request; this page only shows its result.
  import { router } from "svelte-spa-router";
  import { post } from "$lib/api";
  import { attention } from "$lib/attention.svelte";
  import { Resource } from "$lib/resource.svelte";
  import { askedFor, session } from "$lib/session.svelte";
  import type { Consent, ConsentAnswer } from "$lib/types";
  import { visibleText } from "$lib/visible-text";
  import GroupCheckbox from "../components/GroupCheckbox.svelte";
  import Loading from "../components/Loading.svelte";
  import Logo from "../components/Logo.svelte";
  import Problem from "../components/Problem.svelte";

  const BUILTIN_SERVER = "troupe";

  const query = new URLSearchParams(router.querystring ?? "").get("query") ?? "";
  const consent = new Resource<Consent>();
  const reader = attention(() => Boolean(consent.data));
  let busy = $state(false);
  let isReadOnly = $state(false);
  let isChoosing = $state(false);
  let chosen = $state<string[]>([]);
  let error = $state.raw<Error | null>(null);
  let answered = $state.raw<{ isApproved: boolean; staysOpen: boolean } | null>(null);

  askedFor.take();
  check();

  function check() {
    void consent.load((signal) => post<Consent>("/consent/check", { query, is_approved: false }, { signal }));
  }

  function regainFocus() {
    // Another tab may have signed in as someone else.
    if (!answered) void session.load();
  }

  async function answer(isApproved: boolean) {
    busy = true;
    error = null;
    try {
      const request = { query, is_approved: isApproved, read_only: isReadOnly, servers: isChoosing ? chosen : undefined };
      const { redirect_url } = await post<ConsentAnswer>("/consent", request);
      // A private scheme opens a program, and the browser keeps this page.
      answered = { isApproved, staysOpen: !/^https?:/.test(redirect_url) };
      location.replace(redirect_url);
    } catch (reason) {
      error = reason as Error;
    } finally {
      busy = false;
    }
  }
</script>

<svelte:head><title>Connect a client · Troupe</title></svelte:head>
<svelte:window onfocus={regainFocus} />
<main class="grid h-full place-items-center overflow-y-auto p-4">
  <div class="w-full max-w-md min-w-0 wrap-anywhere">
    <div class="mb-6 flex flex-col items-center gap-3 text-center">
      <Logo class="size-14" />
      <h1 class="overflow-hidden text-2xl">{#if consent.data}Connect <bdi>{visibleText(consent.data.client_name)}</bdi>?{:else}Connect a client{/if}</h1>
    </div>
    <div class="panel shadow-float space-y-4 p-5 text-sm">
      {#if answered}
        <p role="status">You {answered.isApproved ? "allowed" : "denied"} the connection. {answered.staysOpen ? "Continue in the client. You can close this tab." : "Returning to the client …"}</p>
      {:else if consent.error}
        <Problem error={consent.error} what="The client's request could not be accepted" again={check} />
      {:else if !consent.data}
        <Loading label="Checking the request" />
      {:else}
        {const { site, redirect_site, is_local, address, servers = [], refusal, return_url } = $derived(consent.data)}
        {const reached = $derived(isChoosing ? chosen : servers)}
        {const isForAllServers = $derived(!/\/mcp\/(servers|virtual)\/[^/]+$/.test(address))}
        <dl class="grid grid-cols-[max-content_1fr] gap-x-4 gap-y-2">
          <dt class="text-muted">Client's site</dt>
          <dd class="font-semibold">{site}</dd>
          <dt class="text-muted">Returns you to</dt>
          <dd>{redirect_site}</dd>
          <dt class="text-muted">Signed in as</dt>
          <dd><bdi>{session.me?.user ?? session.me?.name}</bdi></dd>
          <dt class="text-muted">Address</dt>
          <dd>{address}</dd>
          {#if !refusal}
            <dt class="text-muted">Servers</dt>
            <dd>{reached.join(", ") || "None"}{isForAllServers && !isChoosing ? ", and those that you get later" : ""}</dd>
            <dt class="text-muted">Documents</dt>
            <dd>{reached.includes(BUILTIN_SERVER) ? `Yours and those shared with you, through the server ${BUILTIN_SERVER}` : "None"}</dd>
          {/if}
        </dl>
        {#if refusal}
          <Problem error={new Error(refusal)} what="You cannot connect this client" />
          {#if return_url}<a class="btn w-full" href={return_url} rel="noreferrer">Return to the client</a>{/if}
        {:else}
          <p>The client can call the tools at this address as you, under your access rules and limits. It cannot administer Troupe. You can end the connection under “API keys and clients”.</p>
          <div class="space-y-2">
            <label class="flex items-center gap-2"><input type="checkbox" aria-describedby="read-only-hint" bind:checked={isReadOnly} />Read only</label>
            <p id="read-only-hint" class="hint">Permits only the tools that their servers mark as read-only.</p>
            {#if isForAllServers && servers.length > 0}
              <label class="flex items-center gap-2"><input type="checkbox" bind:checked={isChoosing} />Choose servers</label>
            {/if}
            {#if isChoosing}
              <fieldset class="border-line max-h-48 space-y-2 overflow-y-auto rounded-lg border p-3" aria-label="Servers">
                {#each servers as server (server)}
                  <label class="flex items-center gap-2"><GroupCheckbox value={server} all={servers} bind:chosen />{server}</label>
                {/each}
              </fieldset>
            {/if}
          </div>
          <div class="bg-warn-soft text-warn space-y-2 rounded-lg px-3 py-2">
            <p>The name is the client's own claim. Continue only if you have just started this connection and recognise the site.</p>
            {#if is_local}<p>A program on this computer receives the access. Troupe cannot verify which program it is.</p>{/if}
          </div>
          {#if error}<Problem {error} />{/if}
          <div class="flex gap-3">
            <button type="button" class="btn flex-1" disabled={busy} onclick={() => answer(false)}>Deny</button>
            <button type="button" class="btn btn-primary flex-1" disabled={busy || !reader.isPaid || (isChoosing && chosen.length === 0)} onclick={() => answer(true)}>Allow</button>
          </div>
        {/if}
      {/if}
    </div>
  </div>
</main>
