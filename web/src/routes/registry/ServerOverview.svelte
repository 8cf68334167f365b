<script lang="ts">
  import { ACCESS_TEXTS } from "$lib/access/rules";
  import { accountsPage } from "$lib/accounts/api";
  import { renewalWarning } from "$lib/accounts/login";
  import { cluster } from "$lib/console/cluster.svelte";
  import { errorHref } from "$lib/manual/addresses";
  import { count, duration, moment, percent, size } from "$lib/format";
  import { cpuInWords, memoryInWords } from "$lib/placement/usage";
  import { polled } from "$lib/polled.svelte";
  import { descriptionOf, GENERATIONS, isBuiltIn, protocolOf, registry, SHARING, statusOf } from "$lib/registry";
  import { session } from "$lib/session.svelte";
  import type { ServerDetail } from "$lib/types";
  import { virtualServers } from "$lib/virtual/api";
  import CopyBox from "../../components/CopyBox.svelte";
  import ServerFailure from "../../components/ServerFailure.svelte";
  import Values from "../../components/Values.svelte";
  import Attention from "../console/Attention.svelte";
  import CallList from "../console/calls/CallList.svelte";
  import ServerCalls from "../console/calls/ServerCalls.svelte";
  import DeployPanel from "./DeployPanel.svelte";
  import PlacementPanel from "./placement/PlacementPanel.svelte";
  import SandboxPanel from "./SandboxPanel.svelte";
  import ServerAccess from "./ServerAccess.svelte";
  import ToolSummary from "./ToolSummary.svelte";
  import UptimeBar from "./UptimeBar.svelte";

  let { server, onchanged }: { server: ServerDetail; onchanged: () => void } = $props();

  /** Of its own, so that other changes of the server cause no request. */
  const name = $derived(server.name);
  const transport = $derived(server.operation.transport);
  const mayHaveLogin = $derived(transport && transport.type !== "stdio" && !isBuiltIn(server) && session.may("operator"));
  const fresh = polled(15_000, (signal) => registry.history(name, { signal }));
  const login = polled(() => null, async (signal) => (mayHaveLogin ? registry.login(name, { signal }) : undefined));
  const virtual = polled(() => null, () => virtualServers.list());
  const history = $derived(fresh.data ?? server.history);
  const hasOutageWarning = $derived(cluster.warnings.some(({ subject, severity, id }) => subject === name && severity === "error" && !id));
  const usesLogin = $derived(login.data?.received_at_s !== undefined || server.health.failure?.remedy?.action === "log_in");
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
      ["Serves", server.access && ACCESS_TEXTS[server.access]],
      ["Call timeout", server.operation.call_timeout_ms === undefined ? "default" : duration(server.operation.call_timeout_ms)],
      ["Start timeout", server.operation.start_timeout_ms === undefined ? null : duration(server.operation.start_timeout_ms)],
      [transport?.type === "stdio" ? "Process sharing" : "Connection sharing", server.operation.sharing ? SHARING[server.operation.sharing] : server.sharing_effect],
      ["MCP generation", server.operation.generation && server.operation.generation !== "auto" && GENERATIONS[server.operation.generation]],
      ["Memory", server.usage && memoryInWords(server.usage)],
      ["CPU time", server.usage && cpuInWords(server.usage)],
      ["Memory limit", server.operation.memory_bytes_max && `${size(server.operation.memory_bytes_max)} for each process`],
      ["Stops when idle for", server.operation.idle_stop_ms && duration(server.operation.idle_stop_ms)],
      ["Runs only on", server.operation.on],
      ["Stateless", server.operation.stateless && "yes"],
      ["Only caches", server.operation.only_caches && "yes"],
      ["Replicas", server.operation.replicas],
      ["Maximum concurrent calls", server.operation.calls_max === undefined ? null : count(server.operation.calls_max)],
      ["Answer within", server.operation.answer_within_ms === undefined ? null : duration(server.operation.answer_within_ms)],
      ["Answer times per tool", Object.entries(server.operation.tool_answer_within_ms ?? {}).map(([tool, ms]) => `${tool} ${duration(ms)}`).join(", ")],
      ["Timeouts per tool", Object.entries(server.operation.tool_timeouts_ms ?? {}).map(([tool, ms]) => `${tool} ${duration(ms)}`).join(", ")],
      ["Added", moment(server.created_at)],
      ["Last changed", moment(server.updated_at)],
    ].flatMap(([name, value]) => (value ? { name: String(name), value } : [])),
  );
  const connection = $derived.by((): { about?: string | null; notes?: string[]; source?: string } | null | undefined => {
    if (transport?.type === "stdio") return { about: transport.cwd && `Working directory: ${transport.cwd}` };
    if (transport?.type === "openapi") {
      const { url, notes } = transport.document;
      return { about: `HTTP API, described by an OpenAPI document${url ? `, fetched from ${URL.canParse(url) ? new URL(url).host : "a URL"}` : ""}`, notes, source: "OpenAPI document" };
    }
    if (transport?.type !== "grpc") return transport && {};
    const about = `gRPC service, described by ${transport.descriptors ? "its descriptors" : "server reflection"}`;
    return { about, notes: transport.descriptors?.notes, source: "gRPC service" };
  });
  const sealed = $derived.by(() => {
    if (transport?.type === "stdio") return Object.entries(transport.env ?? {});
    if (transport?.type === "openapi") return Object.entries({ ...transport.headers, ...transport.security });
    return Object.entries(transport?.headers ?? {});
  });
</script>

<Attention server={server.name} />
{#if !session.may("operator") && statusOf(server) === "failing"}
  <p class="panel p-4 text-sm">This server has failed lately, although some of its tools may work. Operators can see the cause.</p>
{/if}
{#if server.last_error && server.health.failure && server.status !== "online" && !hasOutageWarning}
  <div class="bg-bad-soft border-bad/40 rounded-xl border p-4 text-sm">
    <p class="font-semibold">Last error <span class="text-muted font-normal">{moment(server.health.last_error_at)}</span></p>
    <div class="mt-1"><ServerFailure failure={server.health.failure} server={name} {onchanged} /></div>
    {#if server.health.last_error_code}<a class="link text-xs" href={errorHref(server.health.last_error_code)} target="_blank" rel="noreferrer">About error {server.health.last_error_code}</a>{/if}
  </div>
{/if}
<div class="flex flex-wrap items-center gap-x-3 gap-y-2">
  <p class="text-muted flex-1 basis-72 px-1 text-sm leading-relaxed empty:hidden">{descriptionOf(server)}</p>
  <span class="eyebrow">Address for clients</span><CopyBox text={session.addressOf(`/mcp/servers/${server.name}`)} label="Copy address" />
</div>
{#if server.status === "online" && server.tools_count && server.operation.accounts !== "personal"}<ToolSummary {name} />{/if}
{#if session.may("operator")}
  <ServerCalls name={server.name} />
{:else if session.readsRecords}
  <div class="panel overflow-hidden"><CallList conditions={{ server: name }} limit={5} /></div>
{/if}
<div class="grid grid-cols-1 gap-4 xl:grid-cols-3">
  <div class="space-y-4 xl:col-span-2">
    {#if server.enabled && (session.readsRecords || session.manages([server.name]))}<ServerAccess name={server.name} />{/if}
    <section class="panel">
      <div class="panel-head"><h2>Health checks</h2><span class="text-muted text-xs">{percent(server.uptime_24h)} up in the last 24 hours; the last check took {duration(server.latency_ms)}</span></div>
      <div class="p-3"><UptimeBar slots={history.slots} /></div>
    </section>
    <section class="panel">
      <div class="panel-head"><h2>Connection</h2></div>
      <div class="space-y-3 p-4 text-sm">
        {#if connection}
          <code class="bg-sunken border-line block break-words whitespace-pre-wrap rounded-lg border p-2 font-mono text-xs">{server.masked_target ?? server.endpoint}</code>
          {#if connection.about}<p class="text-muted text-xs wrap-anywhere">{connection.about}</p>{/if}
          {#if connection.notes?.length}
            <ul class="text-muted list-disc pl-5 text-xs" aria-label="Notes on the {connection.source}">{#each connection.notes as note (note)}<li class="break-words">{note}</li>{/each}</ul>
          {/if}
        {:else}
          <p class="text-muted">{isBuiltIn(server) ? "Built into Troupe." : server.endpoint ?? "Not set up yet. Edit the server to enter its URL or command."}</p>
        {/if}
        {#if server.operation.accounts === "personal"}
          <p class="text-muted text-xs">Each caller uses their own account. <a class="link" href="#{accountsPage({ connect: server.name })}">Connect your account</a></p>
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
    {#if server.operation.deployments?.length}<DeployPanel {server} {onchanged} />{/if}
    {#if transport?.type === "stdio" && session.may("admin")}<SandboxPanel {server} />{/if}
  </div>
  <div class="space-y-4">
    {#if server.placement}<PlacementPanel name={server.name} placement={server.placement} onmoved={onchanged} />{/if}
    <section class="panel">
      <div class="panel-head"><h2>Details</h2></div>
      <div class="p-4"><Values values={facts} /></div>
    </section>
  </div>
</div>
