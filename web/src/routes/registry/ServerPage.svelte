<script lang="ts">
  import { push } from "svelte-spa-router";
  import { callsAddress } from "$lib/access/calls";
  import { now } from "$lib/clock.svelte";
  import { cluster } from "$lib/console/cluster.svelte";
  import { live } from "$lib/live.svelte";
  import { poll } from "$lib/poll";
  import { FOLLOW_MS, followed } from "$lib/polled.svelte";
  import { isBuiltIn, registry, startText } from "$lib/registry";
  import { owned } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { ServerDetail } from "$lib/types";
  import JsonView from "../../components/JsonView.svelte";
  import Managed from "../../components/Managed.svelte";
  import PageFrame from "../../components/PageFrame.svelte";
  import Pending from "../../components/Pending.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import History from "../access/History.svelte";
  import EditServer from "./EditServer.svelte";
  import Refusals from "./Refusals.svelte";
  import RemoveServer from "./RemoveServer.svelte";
  import RenameServer from "./RenameServer.svelte";
  import RestartServer from "./RestartServer.svelte";
  import RevertServer from "./RevertServer.svelte";
  import ServerLog from "./ServerLog.svelte";
  import ServerOverview from "./ServerOverview.svelte";
  import SwitchServer from "./SwitchServer.svelte";
  import ToolChangeNote from "./ToolChangeNote.svelte";
  import TryList from "./TryList.svelte";

  let { params }: { params?: { name?: string; tab?: string | null } } = $props();

  const name = $derived(params?.name ?? "");
  const tab = $derived(params?.tab ?? "overview");
  const server = owned<ServerDetail>();
  let editing = $state(false);
  let removing = $state(false);
  let restarting = $state(false);
  let switching = $state.raw<{ name: string; enabled: boolean } | null>(null);
  let reverting = $state(false);
  let renaming = $state(false);
  let probing = $state(false);

  const base = $derived(`/registry/servers/${encodeURIComponent(name)}`);
  const mayEdit = $derived(session.may("admin"));
  const mayManage = $derived(session.manages([name]));
  const mayProbe = $derived(session.may("operator") || mayManage);
  const showsRefusals = $derived(mayEdit && !!server.data?.operation.sandbox);
  const mayRevert = $derived(mayEdit && !!server.data && !isBuiltIn(server.data));
  const former = followed(async (signal) => (mayRevert ? registry.former(name, { signal }) : null));
  const offers = $derived(new Set(server.data?.capabilities ?? []));
  const tabs = $derived([
    { text: "Overview", href: base, exact: true },
    { text: "Tools", href: `${base}/tools`, count: server.data?.tools_count },
    ...(offers.has("resources") ? [{ text: "Resources", href: `${base}/resources` }] : []),
    ...(offers.has("prompts") ? [{ text: "Prompts", href: `${base}/prompts` }] : []),
    ...(mayProbe ? [{ text: "Log", href: `${base}/log` }] : []),
    ...(session.readsRecords ? [{ text: "History", href: `${base}/history` }] : []),
    { text: "Manifest", href: `${base}/manifest` },
  ]);

  $effect(() => {
    name;
    server.clear();
    read();
  });
  $effect(() =>
    live.on(
      "servers",
      (event) => {
        if (event.topic !== "server" || event.server.name !== name) return;
        // An event has the sentence of an error, but not its parts.
        const hasNewError = !!event.server.last_error && event.server.last_error !== server.data?.last_error;
        // An event omits `starting` and `idle` when they have ended, and knows nothing of calls.
        server.update((known) => known && { ...known, starting: undefined, idle: undefined, ...event.server, is_failing: known.is_failing });
        if (hasNewError || (event.server.status === "online" && server.data?.operation.sandbox && !server.data.restrictions)) read();
      },
      read,
    ),
  );
  // Events have neither the settings, nor refusals, moves and copies of files.
  $effect(() => poll(FOLLOW_MS, read, server));

  function read() {
    void server.load((signal) => registry.detail(name, { signal }));
  }

  async function probe() {
    probing = true;
    await registry.probe(name).then(read, (error) => toasts.failed("Health check failed", error));
    probing = false;
  }
</script>

<svelte:head><title>{name} · Registry · Troupe</title></svelte:head>
<PageFrame title="Server" back={{ text: "Servers", href: "#/registry" }} {tabs}>
  {#snippet head()}
    <h1 class="min-w-0 truncate">{server.data?.title || name}</h1>
    <Managed table="servers" {name} />
    {#if server.data}
      <StatusBadge status={cluster.stateOf(server.data)} detail={server.data.last_error && server.data.health.failure?.message} />
      {#if server.data.starting}<span class="text-muted text-xs tabular-nums">{startText(server.data.starting, now())}</span>{/if}
    {/if}
    {#if server.data && mayProbe && !isBuiltIn(server.data)}
      <div class="ml-auto flex flex-wrap gap-2">
        <button type="button" class="btn btn-small h-8" disabled={probing} onclick={probe}>{probing ? "Checking …" : "Check health"}</button>
        {#if server.data.enabled}<button type="button" class="btn btn-small h-8" onclick={() => (restarting = true)}>Restart</button>{/if}
        {#if session.readsRecords}<a class="btn btn-small h-8" href="#{callsAddress({ server: name })}">Call records</a>{/if}
        {#if mayManage}
          <button type="button" class="btn btn-small h-8" onclick={() => (switching = { name, enabled: !server.data?.enabled })}>{server.data.enabled ? "Disable" : "Enable"}</button>
          {#if former.data}<button type="button" class="btn btn-small h-8" onclick={() => (reverting = true)}>Revert</button>{/if}
          {#if mayEdit}<button type="button" class="btn btn-small h-8" onclick={() => (renaming = true)}>Rename</button>{/if}
          <button type="button" class="btn btn-small h-8" onclick={() => (editing = true)}>Edit</button>
          {#if mayEdit}<button type="button" class="btn btn-small btn-danger h-8" onclick={() => (removing = true)}>Remove</button>{/if}
        {/if}
      </div>
    {/if}
  {/snippet}
  {#if mayEdit}<ToolChangeNote server={name} />{/if}
  {#if showsRefusals}<Refusals {name} refused={server.data?.refusals ?? []} onchanged={read} />{/if}
  {#if !server.data}
    <Pending error={server.error} what="server" again={read} />
  {:else if tab === "overview"}
    <div class="space-y-4"><ServerOverview server={server.data} onchanged={read} /></div>
  {:else if tab === "tools" || tab === "resources" || tab === "prompts"}
    {#key `${name}/${tab}`}<TryList {name} kind={tab} hasRecords={mayEdit} />{/key}
  {:else if tab === "log" && mayProbe}
    {#key name}<ServerLog {name} />{/key}
  {:else if tab === "history" && session.readsRecords}
    <section class="panel px-4 py-2" aria-label="History of {name}">{#key `${name} ${server.data.revision}`}<History object="servers/{name}" />{/key}</section>
  {:else}
    <section class="panel">
      <div class="panel-head"><h2>server.json</h2><span class="text-muted text-xs">version {server.data.version}{server.data.versions.length > 1 ? ` of ${server.data.versions.length}` : ""}</span></div>
      <div class="p-4"><JsonView value={server.data.manifest} label="manifest" class="max-h-[70vh]" /></div>
    </section>
  {/if}
</PageFrame>

{#if editing}<EditServer {name} onclose={() => (editing = false)} onsaved={() => (read(), former.read())} />{/if}
{#if switching}<SwitchServer {...switching} onclose={() => (switching = null)} onchanged={read} />{/if}
{#if reverting}<RevertServer {name} onclose={() => (reverting = false)} ondone={read} />{/if}
{#if renaming}<RenameServer {name} onclose={() => (renaming = false)} onrenamed={(renamed) => push(`/registry/servers/${encodeURIComponent(renamed)}`)} />{/if}
{#if restarting}<RestartServer {name} onclose={() => (restarting = false)} />{/if}
{#if removing}<RemoveServer {name} onclose={() => (removing = false)} onremoved={() => push("/registry")} />{/if}
