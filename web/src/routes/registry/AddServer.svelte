<script lang="ts">
  import FlaskConical from "@lucide/svelte/icons/flask-conical";
  import { push } from "svelte-spa-router";
  import { checkShare, warnIfUnshared } from "$lib/access/share";
  import { refersToAccount, valuesAfter } from "$lib/accounts/entry";
  import { wasAborted } from "$lib/api";
  import { textOf } from "$lib/file-text";
  import { commandIssue, splitCommand, suggestName } from "$lib/import/command";
  import { checkImport, importServers } from "$lib/import/file";
  import { isComplete, newGrpcForm, sourceOf } from "$lib/import/grpc";
  import { SERVER_NAME, SERVER_NAME_RULE } from "$lib/import/name";
  import { type Pair, recordOf, withToken } from "$lib/import/pairs";
  import { placementChange, placementFormOf } from "$lib/placement/form";
  import { registry } from "$lib/registry";
  import { type Permission, PERMISSION_TEXTS, permissionsOf, processChange, processFormOf } from "$lib/sandbox";
  import { toasts } from "$lib/toasts.svelte";
  import type { Accounts, ImportReport, NewServer, TestReport } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";
  import Problem from "../../components/Problem.svelte";
  import AccountChoice from "./AccountChoice.svelte";
  import GrpcFields from "./GrpcFields.svelte";
  import ImportResult from "./ImportResult.svelte";
  import PairFields from "./PairFields.svelte";
  import PlacementFields from "./placement/PlacementFields.svelte";
  import ProcessFields from "./ProcessFields.svelte";
  import ShareField from "./ShareField.svelte";
  import TestResult from "./TestResult.svelte";

  let { onclose, onadded }: { onclose: () => void; onadded: () => void } = $props();

  const WAYS = [
    { value: "command", text: "Local command" },
    { value: "url", text: "Remote URL" },
    { value: "openapi", text: "OpenAPI" },
    { value: "grpc", text: "gRPC" },
    { value: "file", text: "Import file" },
  ] as const;

  const id = $props.id();
  let way = $state<(typeof WAYS)[number]["value"]>("command");
  let typedName = $state<string | null>(null);
  let url = $state("");
  let token = $state("");
  let olderTransport = $state(false);
  let command = $state("");
  let content = $state("");
  let headers = $state<Pair[]>([]);
  let env = $state<Pair[]>([]);
  let document = $state("");
  let documentUrl = $state("");
  let baseUrl = $state("");
  let credentials = $state<Pair[]>([]);
  let grpc = $state(newGrpcForm());
  let process = $state(processFormOf());
  let placement = $state(placementFormOf());
  let accounts = $state<Accounts>("shared");
  let sharedWith = $state<string[]>([]);

  /** Increases with each change of the form: the test of older values shows no result. */
  let revision = 0;
  let testing = $state(false);
  let saving = $state(false);
  let error = $state<Error | null>(null);
  let report = $state.raw<TestReport | null>(null);
  let preview = $state.raw<ImportReport | null>(null);
  let imported = $state.raw<ImportReport | null>(null);

  const source = $derived({ command, url, openapi: baseUrl.trim() || documentUrl, grpc: grpc.url, file: "" }[way].trim());
  const name = $derived(typedName ?? suggestName(source));
  const nameIssue = $derived(name === "" ? null : SERVER_NAME.test(name) ? null : SERVER_NAME_RULE);
  const urlIssue = $derived((way !== "url" && way !== "grpc") || source === "" || /^https?:\/\/[^\s/]+/.test(source) ? null : "The URL must begin with http:// or https://.");
  const lineIssue = $derived(commandIssue(command));
  const hasTwoTokens = $derived(way === "url" && token.trim() !== "" && headers.some((header) => !header.removed && header.name.trim().toLowerCase() === "authorization"));
  const complete = $derived.by(() => {
    if (way === "file") return content.trim() !== "";
    if (way === "openapi") return (document.trim() !== "" || documentUrl.trim() !== "") && SERVER_NAME.test(name);
    if (way === "grpc") return isComplete(grpc) && urlIssue === null && SERVER_NAME.test(name);
    const reached = way === "url" ? url.trim() !== "" && urlIssue === null && !hasTwoTokens : command.trim() !== "" && lineIssue === null;
    return reached && SERVER_NAME.test(name);
  });
  const busy = $derived(testing || saving);
  const isPersonal = $derived.by(() => {
    if (way === "command") return refersToAccount([command, ...valuesAfter(env)]);
    return refersToAccount([source, way === "url" ? token : "", ...valuesAfter(headers), ...(way === "openapi" ? valuesAfter(credentials) : [])]);
  });

  function entry(): NewServer {
    return { ...connection(), ...(!isPersonal && accounts === "personal" && { accounts }) };
  }

  function connection(): NewServer {
    if (way === "url") return { name, url: url.trim(), headers: withToken(recordOf(headers), token), ...(olderTransport && { transport: "sse" as const }) };
    if (way === "openapi") {
      const given = { document: document.trim() || undefined, url: documentUrl.trim() || undefined, base_url: baseUrl.trim() || undefined };
      return { name, openapi: { ...given, security: recordOf(credentials) }, headers: recordOf(headers) };
    }
    if (way === "grpc") return { name, grpc: sourceOf(grpc), headers: recordOf(headers) };
    const [program = "", ...args] = splitCommand(command);
    return { name, command: program, args, env: recordOf(env), ...processChange(process, processFormOf()), ...placementChange(placement) };
  }

  async function test() {
    testing = true;
    changed();
    const tested = revision;
    try {
      if (way === "file") {
        const found = await checkImport({ content, sandbox: process.isSandboxed });
        if (tested === revision) preview = found;
      } else {
        const found = await registry.test(entry());
        if (tested === revision) report = found;
      }
    } catch (reason) {
      if (tested === revision) error = reason as Error;
    } finally {
      testing = false;
    }
  }

  function allow(permissions: Permission[]) {
    for (const { kind, value } of permissions) process.permissions[kind] = `${process.permissions[kind]}\n${value}`.trim();
    void test();
  }

  async function save(event: SubmitEvent) {
    event.preventDefault();
    if (!complete || busy) return;
    saving = true;
    error = null;
    try {
      const callers = await checkShare(sharedWith);
      if (way === "file") await importAll(callers);
      else {
        const added = await registry.add(entry(), callers);
        toasts.ok(`${added.name} added`);
        void warnIfUnshared([added.name], callers);
        onadded();
        onclose();
        await push(`/registry/servers/${encodeURIComponent(added.name)}`);
      }
    } catch (reason) {
      if (!wasAborted(reason)) error = reason as Error;
    } finally {
      saving = false;
    }
  }

  async function importAll(callers: string[]) {
    preview = null;
    imported = await importServers({ content, sandbox: process.isSandboxed }, callers);
    void warnIfUnshared([...imported.names, ...(imported.skipped_names ?? [])], callers);
    onadded();
  }

  /** The report keeps the servers that the import has added before, and the values that they still need. */
  async function replace(server: string) {
    const callers = await checkShare(sharedWith);
    const earlier = imported;
    const later = await importServers({ content, sandbox: process.isSandboxed, replace: [server] }, callers);
    void warnIfUnshared(later.names, callers);
    const names = [...new Set([...(earlier?.names ?? []), ...later.names])];
    const updated_names = [...(earlier?.updated_names ?? []), ...(later.updated_names ?? [])];
    imported = { ...later, names, updated_names, skipped_names: later.skipped_names?.filter((name) => !names.includes(name)) };
    onadded();
  }

  async function readFile(event: Event & { currentTarget: HTMLInputElement }) {
    const file = event.currentTarget.files?.[0];
    const text = file && (await textOf(file));
    if (text !== undefined && way === "file") content = text;
    else if (text !== undefined) document = text;
    changed();
  }

  function changed() {
    revision++;
    report = null;
    preview = null;
    error = null;
    imported = null;
  }
</script>

<Dialog title="Add server" {onclose} wide>
  <form id="{id}-form" class="space-y-5" onsubmit={save} oninput={changed}>
    <fieldset>
      <legend class="sr-only">Source</legend>
      <div class="bg-raised border-line inline-flex flex-wrap rounded-lg border p-0.5">
        {#each WAYS as choice (choice.value)}
          <label class="text-muted has-checked:bg-surface has-checked:text-ink has-focus-visible:outline-accent cursor-pointer rounded-md px-3 py-1.5 text-sm font-medium has-checked:shadow-sm has-focus-visible:outline-2">
            <input type="radio" class="sr-only" name="{id}-way" value={choice.value} bind:group={way} />{choice.text}
          </label>
        {/each}
      </div>
    </fieldset>

    {#if way === "url"}
      <div>
        <label class="label" for="{id}-url">URL</label>
        <input id="{id}-url" class="field font-mono text-xs" type="url" placeholder="https://mcp.example.com/mcp" autocomplete="off" aria-invalid={urlIssue ? true : undefined} aria-describedby="{id}-url-hint" bind:value={url} />
        <p id="{id}-url-hint" class={urlIssue ? "text-bad mt-1 text-xs" : "hint"}>{urlIssue ?? "The MCP endpoint of the server."}</p>
        <label class="mt-2 flex items-center gap-2 text-sm">
          <input type="checkbox" bind:checked={olderTransport} />The server uses the older HTTP+SSE transport (2024-11-05)
        </label>
      </div>
      <div>
        <label class="label" for="{id}-token">Token</label>
        <input id="{id}-token" class="field font-mono text-xs" type="password" placeholder="optional" autocomplete="new-password" aria-describedby="{id}-token-hint" bind:value={token} />
        <p id="{id}-token-hint" class="hint">Troupe stores it encrypted, and sends it as a bearer token in the header Authorization. For a server with a login, leave it empty.</p>
        {#if hasTwoTokens}<p class="text-bad mt-1 text-xs">Give either a token or the header Authorization.</p>{/if}
      </div>
    {:else if way === "openapi"}
      <div class="space-y-4">
        <div>
          <label class="label" for="{id}-document">OpenAPI document</label>
          <textarea id="{id}-document" class="field font-mono text-xs" rows="8" spellcheck="false" autocomplete="off" placeholder={"openapi: 3.1.0\ninfo:\n  title: …"} aria-describedby="{id}-document-hint" bind:value={document}></textarea>
          <input class="mt-1 text-xs" type="file" accept=".json,.yaml,.yml" aria-label="OpenAPI document as a file" onchange={readFile} />
          <p id="{id}-document-hint" class="hint">Swagger 2.0 or OpenAPI 3, JSON or YAML. Each operation becomes a tool.</p>
        </div>
        <div>
          <label class="label" for="{id}-document-url">URL of the OpenAPI document (instead of the text)</label>
          <input id="{id}-document-url" class="field font-mono text-xs" type="url" placeholder="https://api.example.com/openapi.json" autocomplete="off" bind:value={documentUrl} />
        </div>
        <div>
          <label class="label" for="{id}-base-url">Base URL of the API</label>
          <input id="{id}-base-url" class="field font-mono text-xs" type="url" placeholder="default: from the document" autocomplete="off" bind:value={baseUrl} />
        </div>
      </div>
    {:else if way === "grpc"}
      <GrpcFields bind:form={grpc} {urlIssue} />
    {:else if way === "command"}
      <div>
        <label class="label" for="{id}-command">Command</label>
        <input id="{id}-command" class="field font-mono text-xs" placeholder="uvx mcp-server-time --local-timezone UTC" autocomplete="off" spellcheck="false" aria-invalid={lineIssue ? true : undefined} aria-describedby="{id}-command-hint" bind:value={command} />
        <p id="{id}-command-hint" class={lineIssue ? "text-bad mt-1 text-xs" : "hint"}>{lineIssue ?? "Program and arguments, with quotes as in a terminal. Troupe starts the program without a shell."}</p>
      </div>
    {/if}

    {#if way !== "file"}
      <div>
        <label class="label" for="{id}-name">Name</label>
        <input id="{id}-name" class="field" placeholder="time" autocomplete="off" spellcheck="false" aria-invalid={nameIssue ? true : undefined} aria-describedby="{id}-name-hint" value={name} oninput={(event) => (typedName = event.currentTarget.value)} />
        <p id="{id}-name-hint" class={nameIssue ? "text-bad mt-1 text-xs" : "hint"}>{nameIssue ?? `Tool names start with this name, such as ${name || "name"}__tool.`}</p>
      </div>
      {#if way === "openapi"}
        <PairFields legend="Credentials for security schemes" what="credential" example="api_key" bind:pairs={credentials} />
      {/if}
      {#if way === "url" || way === "openapi"}
        <PairFields legend="Headers" what="header" example={way === "url" ? "X-API-Key" : "Authorization"} bind:pairs={headers} />
      {:else if way === "grpc"}
        <PairFields legend="gRPC metadata" what="metadata" example="authorization" bind:pairs={headers} />
      {:else}
        <PairFields legend="Environment variables" what="variable" example="API_TOKEN" bind:pairs={env} />
        <ProcessFields bind:form={process} />
        <PlacementFields bind:form={placement} />
      {/if}
      <AccountChoice {way} {isPersonal} bind:accounts />
    {:else}
      <div>
        <label class="label" for="{id}-content">Configuration file of an MCP client, or server.json</label>
        <textarea
          id="{id}-content"
          class="field font-mono text-xs"
          rows="12"
          spellcheck="false"
          autocomplete="off"
          placeholder={'{\n  "mcpServers": {\n    "time": { "command": "uvx", "args": ["mcp-server-time"] }\n  }\n}'}
          aria-describedby="{id}-content-hint"
          bind:value={content}
        ></textarea>
        <input class="mt-1 text-xs" type="file" accept=".json,.jsonc,.toml,.yaml,.yml" aria-label="Configuration file" onchange={readFile} />
        <p id="{id}-content-hint" class="hint">A JSON, TOML or YAML file from Claude, Cursor, VS Code, Codex or another client. Commands run on the nodes of this cluster.</p>
      </div>
      <div>
        <label class="flex items-center gap-2 text-sm font-medium"><input type="checkbox" aria-describedby="{id}-sandbox-hint" bind:checked={process.isSandboxed} />Run in a sandbox</label>
        <p id="{id}-sandbox-hint" class="hint">{process.isSandboxed ? "Each command can read only the paths and reach only the URLs in its entry. Its versions are locked." : "The commands have the files and the network of the node's user."}</p>
      </div>
    {/if}

    <ShareField bind:callers={sharedWith} formError={error} />

    {#if error}<Problem {error} />{/if}
    {#if report}<TestResult {report} />{/if}
    {#if report?.proposed_permissions}
      {const proposed = $derived(permissionsOf(report.proposed_permissions))}
      <div class="space-y-2 text-sm">
        <p>The sandbox does not allow these paths and URLs of the command:</p>
        <ul>{#each proposed as { kind, value } (`${kind} ${value}`)}<li class="break-words">{PERMISSION_TEXTS[kind]} <code class="font-mono text-xs">{value}</code></li>{/each}</ul>
        <button type="button" class="btn" onclick={() => allow(proposed)}>Allow and test again</button>
      </div>
    {/if}
    {#if preview}<ImportResult report={preview} isPreview />{/if}
  </form>
  {#if imported}<ImportResult report={imported} {onadded} onreplace={replace} />{/if}
  {#snippet footer()}
    <button type="button" class="btn mr-auto" disabled={!complete || busy} onclick={test}>
      <FlaskConical class={["size-4", testing && "animate-breathe"]} aria-hidden="true" />{testing ? "Checking …" : way === "file" ? "Check file" : "Test connection"}
    </button>
    <button type="button" class="btn" onclick={onclose}>{imported ? "Close" : "Cancel"}</button>
    <button type="submit" form="{id}-form" class="btn btn-primary" disabled={!complete || busy || imported !== null}>{saving ? "Adding …" : way === "file" ? "Import" : "Add"}</button>
  {/snippet}
</Dialog>
