<script lang="ts">
  import { link } from "svelte-spa-router";
  import { accountsPage } from "$lib/accounts/api";
  import { renewalWarning } from "$lib/accounts/login";
  import { errorHref } from "$lib/manual/addresses";
  import { now } from "$lib/clock.svelte";
  import { ago, count, duration, moment, percent } from "$lib/format";
  import { poll } from "$lib/poll";
  import { isBuiltIn, protocolOf, registry, SHARING } from "$lib/registry";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { HealthHistory, ServerDetail, ServerLoginState, VirtualSummary } from "$lib/types";
  import { virtualServers } from "$lib/virtual/api";
  import ServerCalls from "../console/calls/ServerCalls.svelte";
  import PlacementPanel from "./placement/PlacementPanel.svelte";
  import SandboxPanel from "./SandboxPanel.svelte";
  import UptimeBar from "./UptimeBar.svelte";

  let { server, onmoved }: { server: ServerDetail; onmoved: () => void } = $props();

  const REFRESH_MS = 15_000;
  const fresh = new Resource<HealthHistory>();
  const history = $derived(fresh.data ?? server.history);
  const transport = $derived(server.operation.transport);

  $effect(() => {
    const name = server.name;
    return poll(REFRESH_MS, () => fresh.load((signal) => registry.history(name, { signal })), fresh);
  });

  const login = new Resource<ServerLoginState>();
  /** A name, so that other changes of the server cause no request. */
  const loginAt = $derived(transport && transport.type !== "stdio" && !isBuiltIn(server) && session.may("operator") ? server.name : null);
  const usesLogin = $derived(login.data?.received_at_s !== undefined || server.health.last_error_code === "T3013");

  $effect(() => {
    const name = loginAt;
    login.clear();
    if (name) void login.load((signal) => registry.login(name, { signal }));
  });

  const virtual = new Resource<{ items: VirtualSummary[] }>();
  void virtual.load(() => virtualServers.list());
  const facts = $derived(
    [
      ["Name", server.name],
      ["Catalogue entry", server.operation.origin && `${server.operation.origin.entry} ${server.operation.origin.installed.version}`],
      ["Implementation", server.health.implementation],
      ["Protocol", server.health.protocol_version ?? protocolOf(server.era)],
      ["Capabilities", server.capabilities.join(", ")],
      ["Virtual servers", virtual.data?.items.filter(({ servers }) => servers.includes(server.name)).map(({ name }) => name).join(", ")],
      ["Login", renewalWarning(login.data)],
      ["Redirect URI", usesLogin && session.addressOf("/api/v1/oauth/callback")],
      ["Labels", server.labels.join(", ")],
      ["Owner", server.owner],
      ["Call timeout", server.operation.call_timeout_ms === undefined ? "default" : duration(server.operation.call_timeout_ms)],
      ["Start timeout", server.operation.start_timeout_ms === undefined ? null : duration(server.operation.start_timeout_ms)],
      [transport?.type === "stdio" ? "Process sharing" : "Connection sharing", server.operation.sharing ? SHARING[server.operation.sharing] : server.sharing_note],
      ["Stops when idle for", server.operation.idle_stop_ms && duration(server.operation.idle_stop_ms)],
      ["Runs only on", server.operation.on],
      ["Stateless", server.operation.stateless && "yes"],
      ["Replicas", server.operation.replicas],
      ["Maximum concurrent calls", server.operation.calls_max === undefined ? null : count(server.operation.calls_max)],
      ["Answer within", server.operation.answer_within_ms === undefined ? null : duration(server.operation.answer_within_ms)],
      ["Answer times per tool", Object.entries(server.operation.tool_answer_within_ms ?? {}).map(([tool, ms]) => `${tool} ${duration(ms)}`).join(", ")],
      ["Timeouts per tool", Object.entries(server.operation.tool_timeouts_ms ?? {}).map(([tool, ms]) => `${tool} ${duration(ms)}`).join(", ")],
      ["Added", moment(server.created_at)],
      ["Last changed", moment(server.updated_at)],
    ].filter(([, value]) => value),
  );
  const sealed = $derived.by(() => {
    if (transport?.type === "stdio") return Object.entries(transport.env);
    if (transport?.type === "openapi") return Object.entries({ ...transport.headers, ...transport.security });
    return Object.entries(transport?.headers ?? {});
  });
</script>

{#if server.description}<p class="text-muted mb-4 px-1 text-sm leading-relaxed">{server.description}</p>{/if}
{#if server.last_error && server.status !== "online"}
  <div class="bg-bad-soft border-bad/40 mb-4 rounded-xl border p-4 text-sm">
    <p class="font-semibold">Last error <span class="text-muted font-normal">{ago(server.health.last_error_at, now())}</span></p>
    <p class="mt-1 break-words">{server.last_error}</p>
    {#if server.health.last_error_code}<a class="link text-xs" href={errorHref(server.health.last_error_code)} target="_blank" rel="noreferrer">About error {server.health.last_error_code}</a>{/if}
  </div>
{/if}
{#if session.may("operator")}<div class="mb-4 space-y-4"><ServerCalls name={server.name} /></div>{/if}
<div class="grid grid-cols-1 gap-4 xl:grid-cols-3">
  <div class="space-y-4 xl:col-span-2">
    <section class="panel">
      <div class="panel-head"><h2>Health checks</h2><span class="text-muted text-xs">{percent(server.uptime_24h)} up in the last 24 hours; the last check took {duration(server.latency_ms)}</span></div>
      <div class="p-3"><UptimeBar slots={history.slots} /></div>
    </section>
    <section class="panel">
      <div class="panel-head"><h2>Connection</h2></div>
      <div class="space-y-3 p-4 text-sm">
        {#if transport?.type === "stdio"}
          <code class="bg-sunken border-line block break-words whitespace-pre-wrap rounded-lg border p-2 font-mono text-xs">{[transport.command, ...transport.args].join(" ")}</code>
          {#if transport.cwd}<p class="text-muted text-xs">Working directory: <code class="font-mono">{transport.cwd}</code></p>{/if}
        {:else if transport?.type === "openapi"}
          <code class="bg-sunken border-line block break-words whitespace-pre-wrap rounded-lg border p-2 font-mono text-xs">{transport.base_url}</code>
          <p class="text-muted text-xs">HTTP API, described by an OpenAPI document{#if transport.document.url}, fetched from <code class="font-mono break-all">{transport.document.url}</code>{/if}</p>
          {#if transport.document.notes?.length}
            <ul class="text-muted list-disc pl-5 text-xs" aria-label="Notes on the OpenAPI document">
              {#each transport.document.notes as note (note)}<li class="break-words">{note}</li>{/each}
            </ul>
          {/if}
        {:else if transport?.type === "grpc"}
          <code class="bg-sunken border-line block break-words whitespace-pre-wrap rounded-lg border p-2 font-mono text-xs">{transport.url}</code>
          <p class="text-muted text-xs">gRPC service, described by {transport.descriptors ? "its descriptors" : "server reflection"}</p>
          {#if transport.descriptors?.notes?.length}
            <ul class="text-muted list-disc pl-5 text-xs" aria-label="Notes on the gRPC service">
              {#each transport.descriptors.notes as note (note)}<li class="break-words">{note}</li>{/each}
            </ul>
          {/if}
        {:else if transport}
          <code class="bg-sunken border-line block break-words whitespace-pre-wrap rounded-lg border p-2 font-mono text-xs">{transport.url}</code>
        {:else}
          <p class="text-muted">{isBuiltIn(server) ? "Built into Troupe." : server.endpoint ?? "Not set up yet. Edit the server to enter its URL or command."}</p>
        {/if}
        {#if server.operation.accounts === "personal"}
          <p class="text-muted text-xs">Each caller uses their own account. <a class="link" href={accountsPage({ connect: server.name })} use:link>Connect your account</a></p>
        {/if}
        {#if sealed.length > 0}
          <dl class="space-y-1 text-xs">
            {#each sealed as [name, template] (name)}
              <div class="flex gap-2"><dt class="font-mono font-semibold">{name}</dt><dd class="text-muted min-w-0 truncate font-mono" title={template}>{template}</dd></div>
            {/each}
          </dl>
        {/if}
      </div>
    </section>
    {#if transport?.type === "stdio" && session.may("admin")}<SandboxPanel {server} />{/if}
  </div>
  <div class="space-y-4">
    {#if server.placement}<PlacementPanel name={server.name} placement={server.placement} {onmoved} />{/if}
    <section class="panel">
      <div class="panel-head"><h2>Details</h2></div>
      <dl class="divide-line divide-y px-4 text-sm">
        {#each facts as [term, value] (term)}
          <div class="flex justify-between gap-4 py-2"><dt class="text-muted shrink-0">{term}</dt><dd class="min-w-0 text-right break-words">{value}</dd></div>
        {/each}
      </dl>
    </section>
  </div>
</div>
