<script lang="ts">
  import { untrack } from "svelte";
  import { refersToAccount, valuesAfter } from "$lib/accounts/entry";
  import { path } from "$lib/api";
  import { SERVER_LABELS, type ServerFields, serverFields, serverPatch, showServerValue } from "$lib/changes/server";
  import { readFields, write } from "$lib/changes/write";
  import { commandIssue, joinCommand, splitCommand } from "$lib/import/command";
  import { isComplete, newGrpcForm, sourceOf } from "$lib/import/grpc";
  import { type Pair, pairsOf, withChanges } from "$lib/import/pairs";
  import { placementFields, placementFormOf } from "$lib/placement/form";
  import { checkedPatch, GENERATIONS, registry, SHARING, sharingOf } from "$lib/registry";
  import { processFields, processFormOf } from "$lib/sandbox";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import { recordOfToolTimes, type ToolTime, toolTimesOf } from "$lib/tool-times";
  import type { Accounts, McpGeneration, ServerDetail, Sharing } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import Loading from "../../components/Loading.svelte";
  import Managed from "../../components/Managed.svelte";
  import Problem from "../../components/Problem.svelte";
  import AccountChoice from "./AccountChoice.svelte";
  import GrpcFields from "./GrpcFields.svelte";
  import PairFields from "./PairFields.svelte";
  import PlacementFields from "./placement/PlacementFields.svelte";
  import ProcessFields from "./ProcessFields.svelte";
  import ToolTimes from "./ToolTimes.svelte";

  let { name, onclose, onsaved }: { name: string; onclose: () => void; onsaved: () => void } = $props();

  const id = $props.id();
  /** Owners change neither what runs nor where calls go. */
  const isAdmin = session.may("admin");
  let server = $state.raw<ServerDetail | null>(null);
  let error = $state.raw<Error | null>(null);
  let command = $state("");
  let url = $state("");
  let title = $state("");
  let description = $state("");
  let labels = $state("");
  let owner = $state("");
  let cwd = $state("");
  let timeout = $state<number | null>(null);
  let startTimeout = $state<number | null>(null);
  let callsMax = $state<number | null>(null);
  let sharing = $state<Sharing | "">("");
  let generation = $state<McpGeneration>("auto");
  let accounts = $state<Accounts>("shared");
  let pairs = $state<Pair[]>([]);
  let credentials = $state<Pair[]>([]);
  let grpc = $state(newGrpcForm());
  let process = $state(processFormOf());
  let placement = $state(placementFormOf());
  let toolTimes = $state<ToolTime[]>([]);
  let answerWithin = $state<number | null>(null);
  let toolAnswerTimes = $state<ToolTime[]>([]);
  let tools = $state.raw<string[]>([]);

  const transport = $derived(server?.operation.transport);
  /** Whether the entry refers to a value that each caller enters. */
  const isPersonal = $derived.by(() => {
    if (transport?.type === "stdio") return refersToAccount([command, cwd, ...valuesAfter(pairs, transport.env)]);
    const security = transport?.type === "openapi" ? valuesAfter(credentials, transport.security) : [];
    return refersToAccount([url, ...valuesAfter(pairs, transport?.headers), ...security]);
  });
  const issue = $derived(commandIssue(command));

  registry
    .detail(untrack(() => name))
    .then((detail) => {
      server = detail;
      // For completion alone: a server that does not answer can be edited all the same.
      if (detail.status !== "offline") registry.tools(detail.name).then((offered) => (tools = offered.map((tool) => tool.name)), () => undefined);
      title = detail.title ?? "";
      description = detail.description;
      labels = detail.labels.join(", ");
      owner = detail.owner;
      callsMax = detail.operation.calls_max ?? null;
      sharing = sharingOf(detail);
      generation = detail.operation.generation ?? "auto";
      accounts = detail.operation.accounts ?? "shared";
      timeout = detail.operation.call_timeout_ms ?? null;
      startTimeout = detail.operation.start_timeout_ms ?? null;
      toolTimes = toolTimesOf(detail.operation.tool_timeouts_ms);
      answerWithin = detail.operation.answer_within_ms ?? null;
      toolAnswerTimes = toolTimesOf(detail.operation.tool_answer_within_ms);
      const saved = detail.operation.transport;
      if (saved?.type === "stdio") {
        command = joinCommand([saved.command, ...(saved.args ?? [])]);
        cwd = saved.cwd ?? "";
        pairs = pairsOf(saved.env);
        process = processFormOf(detail.operation.sandbox, detail.operation.idle_stop_ms);
        placement = placementFormOf(detail.operation);
      } else if (saved) {
        url = saved.type === "openapi" ? saved.base_url : saved.url;
        pairs = pairsOf(saved.headers);
        if (saved.type === "openapi") credentials = pairsOf(saved.security);
        if (saved.type === "grpc") grpc = newGrpcForm(saved.url, saved.descriptors ? "saved" : "reflection");
      }
    })
    .catch((reason) => (error = reason));

  function connectionFields(loaded: ServerFields): Partial<ServerFields> {
    if (transport?.type === "stdio") return { command: splitCommand(command), cwd: cwd.trim(), env: withChanges(loaded.env, pairs), ...processFields(process), ...placementFields(placement) };
    const headers = withChanges(loaded.headers, pairs);
    if (transport?.type !== "grpc") return { url: url.trim(), headers, security: withChanges(loaded.security, credentials) };
    const { url: _, ...methods } = sourceOf(grpc);
    const isKept = grpc.definition === (transport.descriptors ? "saved" : "reflection");
    return { url: grpc.url.trim(), headers, methods: isKept ? null : methods };
  }

  async function save() {
    if (!server) return;
    const [saved, loaded, done, close] = [server.name, serverFields(server), onsaved, onclose];
    const edited: ServerFields = {
      ...loaded,
      ...(title !== loaded.title && { title: title.trim() }),
      ...(description !== loaded.description && { description: description.trim() }),
      ...(labels !== loaded.labels.join(", ") && { labels: labels.split(",").map((label) => label.trim()).filter(Boolean) }),
      owner: owner.trim() || loaded.owner,
      calls_max: callsMax ?? 0,
      sharing,
      generation,
      ...(isAdmin && { accounts: isPersonal ? "personal" : accounts, ...connectionFields(loaded) }),
      call_timeout_ms: timeout ?? 0,
      start_timeout_ms: startTimeout ?? 0,
      tool_timeouts_ms: recordOfToolTimes(toolTimes),
      answer_within_ms: answerWithin ?? 0,
      tool_answer_within_ms: recordOfToolTimes(toolAnswerTimes),
    };
    await write({
      subject: `server ${saved}`,
      loaded,
      edited,
      read: readFields(path`/servers/${saved}`, serverFields),
      request: (wanted, present) => checkedPatch(saved, serverPatch(wanted, present)),
      rules: { isWhole: ([field]) => field === "command" },
      labels: SERVER_LABELS,
      show: showServerValue,
    });
    toasts.ok(`${saved} saved`);
    done();
    close();
  }
</script>

<FormDialog title="Edit {name}" {onclose} wide action="Save" disabled={!server || issue !== null || (isAdmin && transport?.type === "grpc" && !isComplete(grpc))} onsubmit={save}>
  {#if error}
    <Problem {error} />
  {:else if !server}
    <Loading />
  {:else}
    <Managed table="servers" {name} warns />
    {#if !isAdmin}
      <p class="text-muted text-sm">Only administrators change the command, the address, the credentials, the sandbox and the nodes.</p>
    {:else if transport?.type === "stdio"}
      <div>
        <label class="label" for="{id}-command">Command</label>
        <input id="{id}-command" class="field font-mono text-xs" autocomplete="off" spellcheck="false" required aria-invalid={issue ? true : undefined} aria-describedby="{id}-command-issue" bind:value={command} />
        <p id="{id}-command-issue" class="text-bad mt-1 text-xs empty:hidden">{issue}</p>
      </div>
      <div>
        <label class="label" for="{id}-cwd">Working directory</label>
        <input id="{id}-cwd" class="field font-mono text-xs" autocomplete="off" spellcheck="false" placeholder="default: working directory of the node" bind:value={cwd} />
      </div>
      <PairFields legend="Environment variables" what="variable" example="API_TOKEN" bind:pairs />
      <ProcessFields bind:form={process} wasSandboxed={!!server?.operation.sandbox} />
      <PlacementFields bind:form={placement} />
    {:else if transport?.type === "grpc"}
      <GrpcFields bind:form={grpc} hasDescriptors={transport.descriptors !== undefined} />
      <PairFields legend="gRPC metadata" what="metadata" example="authorization" bind:pairs />
    {:else}
      <div>
        <label class="label" for="{id}-url">{transport?.type === "openapi" ? "Base URL of the API" : "URL"}</label>
        <input id="{id}-url" class="field font-mono text-xs" type="url" autocomplete="off" required={transport !== undefined} bind:value={url} />
      </div>
      <PairFields legend="Headers" what="header" example="Authorization" bind:pairs />
      {#if transport?.type === "openapi"}
        <PairFields legend="Credentials for security schemes" what="credential" example="api_key" bind:pairs={credentials} />
      {/if}
    {/if}
    {#if isAdmin}<AccountChoice way={transport?.type === "stdio" ? "command" : transport?.type === "openapi" || transport?.type === "grpc" ? transport.type : "url"} {isPersonal} bind:accounts />{/if}
    <div class="grid gap-4 sm:grid-cols-2">
      <div><label class="label" for="{id}-title">Title</label><input id="{id}-title" class="field" autocomplete="off" bind:value={title} /></div>
      <div><label class="label" for="{id}-description">Description</label><input id="{id}-description" class="field" autocomplete="off" bind:value={description} /></div>
      <div>
        <label class="label" for="{id}-labels">Labels</label>
        <input id="{id}-labels" class="field" autocomplete="off" placeholder="team-a, production" bind:value={labels} />
      </div>
      <div>
        <label class="label" for="{id}-owner">Owner</label>
        <input id="{id}-owner" class="field" autocomplete="off" required={server.owner !== ""} bind:value={owner} />
      </div>
      <div>
        <label class="label" for="{id}-timeout">Call timeout (ms)</label>
        <input id="{id}-timeout" class="field tabular-nums" type="number" min="1" step="1" placeholder="default" bind:value={timeout} />
      </div>
      <div>
        <label class="label" for="{id}-start">Start timeout (ms), including installation</label>
        <input id="{id}-start" class="field tabular-nums" type="number" min="1" step="1" placeholder="default" bind:value={startTimeout} />
      </div>
      <div>
        <label class="label" for="{id}-answer">Answer within (ms); longer calls continue</label>
        <input id="{id}-answer" class="field tabular-nums" type="number" min="1" step="1" placeholder="off" bind:value={answerWithin} />
      </div>
      <div>
        <label class="label" for="{id}-calls">Maximum concurrent calls per connection</label>
        <input id="{id}-calls" class="field tabular-nums" type="number" min="1" step="1" placeholder="default" bind:value={callsMax} />
      </div>
      {#if isAdmin && transport?.type !== "openapi" && transport?.type !== "grpc" && !isPersonal && accounts === "shared"}
        <div>
          <label class="label" for="{id}-sharing">{transport?.type === "stdio" ? "Process sharing" : "Connection sharing"}</label>
          <select id="{id}-sharing" class="field" bind:value={sharing}>{#if server && sharingOf(server) === ""}<option value="">Default</option>{/if}{#each Object.entries(SHARING) as [value, text] (value)}<option {value}>{text}</option>{/each}</select>
          {#if sharing === "per_session"}
            <p class="text-muted mt-1 text-sm">Each window of <code>troupe connect</code> and each MCP session gets its own. A client with neither shares its user's.</p>
          {/if}
        </div>
      {/if}
      {#if isAdmin && transport && transport.type !== "openapi" && transport.type !== "grpc"}
        <div>
          <label class="label" for="{id}-generation">MCP generation</label>
          <select id="{id}-generation" class="field" bind:value={generation}>{#each Object.entries(GENERATIONS) as [value, text] (value)}<option {value}>{text}</option>{/each}</select>
        </div>
      {/if}
    </div>
    <ToolTimes {tools} what="Timeout" bind:times={toolTimes} />
    <ToolTimes {tools} what="Answer time" bind:times={toolAnswerTimes} />
  {/if}
</FormDialog>
