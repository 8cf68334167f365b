<script lang="ts">
  // Connects a language model, or changes a connected one. Troupe tests the model first.
  import { untrack } from "svelte";
  import { get, path, wasAborted } from "$lib/api";
  import { readFields, write } from "$lib/changes/write";
  import { Resource } from "$lib/resource.svelte";
  import type { ConnectLanguageModel, LanguageModel, LanguageModelStatus, LocalModelServer, ModelApi } from "$lib/types";
  import Managed from "../../components/Managed.svelte";
  import Problem from "../../components/Problem.svelte";

  let { status, edited, onstatus, oncancel }: { status: LanguageModelStatus; edited?: LanguageModel; onstatus: (status: LanguageModelStatus) => void; oncancel?: () => void } = $props();

  const APIS: Record<ModelApi, string> = { chat_completions: "OpenAI Chat Completions", responses: "OpenAI Responses", anthropic: "Anthropic Messages", gemini: "Google Gemini" };
  const PRICES = { input: "Input", cached_input: "Cached input", output: "Output" } as const;
  const id = $props.id();
  const before = untrack(() => edited);
  const local = new Resource<LocalModelServer[]>();
  let url = $state(before?.url ?? "");
  let model = $state(before?.model ?? "");
  let name = $state(before?.name ?? "");
  let key = $state("");
  let api = $state<ModelApi | "">(before?.api ?? "");
  let extra = $state(before?.extra ? JSON.stringify(before.extra) : "");
  let prices = $state<Record<string, number | null | undefined>>({ ...before?.prices });
  let context = $state<number | null | undefined>(before?.context_override);
  let connecting = $state(false);
  let error = $state<Error | null>(null);

  /** A model that takes longer to load than a request may take. */
  const loading = $derived(status.trial != null && status.trial.problem == null);
  const busy = $derived(connecting || loading);
  /** Models of the local server whose URL is entered. */
  const models = $derived(local.data?.find((server) => server.url === url)?.models ?? []);

  function find() {
    void local.load((signal) => get<LocalModelServer[]>("/language-model/local", {}, { signal }));
  }
  function choose(server: LocalModelServer, chosen: string) {
    url = server.url;
    model = chosen;
    key = "";
  }
  function members(): Record<string, unknown> | undefined {
    try {
      return extra.trim() === "" ? undefined : JSON.parse(extra);
    } catch {
      throw new Error('The extra request members must be a JSON object, such as {"reasoning_effort": "low"}.');
    }
  }
  function fieldsOf({ url, model, name, api, extra, context_override, prices }: LanguageModel | ConnectLanguageModel): ConnectLanguageModel {
    const cost = prices ? { ...prices, cached_input: prices.cached_input ?? undefined } : undefined;
    return { url, model, name, api: api ?? undefined, extra: extra ?? undefined, context_override: context_override ?? undefined, prices: cost };
  }
  async function writeModel(wanted: ConnectLanguageModel): Promise<LanguageModelStatus> {
    const common = { subject: `model ${before?.name}`, preview: false } as const;
    const request = (body: ConnectLanguageModel) => ({ method: "POST", path: "/language-models", body }) as const;
    if (!before || (wanted.name || wanted.model) !== before.name) return write({ ...common, request: request(wanted), isNew: true });
    const saved = await write<ConnectLanguageModel, LanguageModelStatus>({
      ...common,
      loaded: fieldsOf(before),
      // With a key, even an empty one, the form always differs from the stored model, so that saving tests the model again.
      edited: { ...fieldsOf(wanted), api_key: wanted.api_key },
      read: readFields<LanguageModel, ConnectLanguageModel>(path`/language-models/${before.name ?? ""}`, fieldsOf),
      request(merged) {
        if (merged.api_key && merged.url !== wanted.url) throw new Error(`Another person has changed the URL to ${merged.url}, so your API key was not sent. Open the form again.`);
        return request(merged);
      },
      restore: request,
      labels: { url: "URL", api: "API" },
    });
    return saved ?? get<LanguageModelStatus>("/language-model");
  }
  async function connect(event: SubmitEvent) {
    event.preventDefault();
    connecting = true;
    error = null;
    try {
      const wanted: ConnectLanguageModel = { url, model, name, api_key: key, api: api || undefined, extra: members(), context_override: context ?? undefined };
      if (Object.values(prices).some((price) => price != null)) wanted.prices = { input: prices.input ?? 0, cached_input: prices.cached_input ?? undefined, output: prices.output ?? 0 };
      onstatus(await writeModel(wanted));
    } catch (reason) {
      if (!wasAborted(reason)) error = reason as Error;
    } finally {
      connecting = false;
    }
  }
</script>

<form class="space-y-4" aria-labelledby="{id}-title" onsubmit={connect}>
  <h3 id="{id}-title" class="font-semibold">{before ? `Edit ${before.name}` : "Connect a model"}</h3>
  <Managed table="language_models" name={before?.name} warns />
  {#if !before}
    <div class="space-y-2">
      <button type="button" class="btn" disabled={local.loading} onclick={find}>{local.loading ? "Searching …" : "Find models on the node's machine"}</button>
      {#if local.error}
        <Problem error={local.error} again={find} />
      {:else if local.data?.length === 0}
        <p class="text-muted text-sm">No model server responds at the default ports of Ollama, LM Studio, llama.cpp and vLLM.</p>
      {:else if local.data}
        <ul class="space-y-2">
          {#each local.data as server (server.url)}
            <li class="flex flex-wrap items-center gap-2">
              <span class="text-sm font-medium">{server.program}</span>
              {#each server.models as found (found)}
                <button type="button" class="btn btn-small font-mono" aria-pressed={url === server.url && model === found} onclick={() => choose(server, found)}>{found}</button>
              {:else}
                <span class="text-muted text-sm">no model installed</span>
              {/each}
            </li>
          {/each}
        </ul>
      {/if}
    </div>
  {/if}
  <div>
    <label class="label" for="{id}-url">Provider or URL</label>
    <input id="{id}-url" class="field font-mono" required list="{id}-providers" placeholder="http://127.0.0.1:11434/v1" autocomplete="off" spellcheck="false" bind:value={url} {@attach (field) => untrack(() => oncancel && field.focus())} />
    <datalist id="{id}-providers">
      {#each status.providers as provider (provider.name)}<option value={provider.url}>{provider.title}</option>{/each}
    </datalist>
    <p class="hint">Choose a provider, or enter the base URL of an OpenAI-compatible endpoint.</p>
  </div>
  <div class="grid gap-4 sm:grid-cols-2">
    <div>
      <label class="label" for="{id}-model">Model</label>
      <input id="{id}-model" class="field font-mono" list="{id}-models" autocomplete="off" spellcheck="false" bind:value={model} />
      <datalist id="{id}-models">{#each models as found (found)}<option value={found}></option>{/each}</datalist>
      <p class="hint">Optional if the endpoint offers only one model.</p>
    </div>
    {#if !before}
      <div>
        <label class="label" for="{id}-name">Name in the chat</label>
        <input id="{id}-name" class="field" placeholder={model} autocomplete="off" spellcheck="false" bind:value={name} />
        <p class="hint">{before ? "With another name, a second model is added." : "Optional."}</p>
      </div>
    {/if}
  </div>
  <div>
    <label class="label" for="{id}-key">API key</label>
    <input id="{id}-key" class="field font-mono" type="password" autocomplete="new-password" bind:value={key} />
    <p class="hint">Troupe stores the key encrypted. Leave the field empty for a local model, or to use the key that is stored for this URL.</p>
  </div>
  <details open={before !== undefined}>
    <summary class="cursor-pointer text-sm font-medium">Prices and advanced settings</summary>
    <div class="mt-3 space-y-4">
      <fieldset>
        <legend class="text-muted mb-2 text-xs">Prices of a million tokens, in any currency. Without a price of their own, cached tokens cost as much as other input.</legend>
        <div class="grid gap-4 sm:grid-cols-3">
          {#each Object.entries(PRICES) as [kind, text] (kind)}
            <div>
              <label class="label" for="{id}-{kind}">{text} price</label>
              <input id="{id}-{kind}" class="field tabular-nums" type="number" min="0" step="any" bind:value={prices[kind]} />
            </div>
          {/each}
        </div>
      </fieldset>
      <div class="grid gap-4 sm:grid-cols-2">
        <div>
          <label class="label" for="{id}-api">API</label>
          <select id="{id}-api" class="field" bind:value={api}>
            <option value="">The provider's default</option>
            {#each Object.entries(APIS) as [value, text] (value)}<option {value}>{text}</option>{/each}
          </select>
        </div>
        <div>
          <label class="label" for="{id}-context">Context length in tokens</label>
          <input id="{id}-context" class="field tabular-nums" type="number" min="1000" step="1" placeholder="As the endpoint reports" bind:value={context} />
        </div>
      </div>
      <div>
        <label class="label" for="{id}-extra">Extra request members</label>
        <input id="{id}-extra" class="field font-mono" placeholder={'{"reasoning_effort": "low"}'} autocomplete="off" spellcheck="false" bind:value={extra} />
        <p class="hint">A JSON object that Troupe adds to each request. <code class="font-mono">null</code> removes a member.</p>
      </div>
    </div>
  </details>
  {#if error}
    <Problem {error} />
  {:else if loading}
    <p role="status" class="text-muted text-sm">{status.trial?.model ?? "The model"} is loading. This may take minutes.</p>
  {:else if status.trial?.problem}
    <Problem error={new Error(status.trial.problem.detail)} />
  {/if}
  <div class="flex gap-2">
    <button type="submit" class="btn btn-primary" disabled={busy || url === ""}>{busy ? "Testing a tool call …" : before ? "Save model" : "Connect model"}</button>
    {#if oncancel}<button type="button" class="btn" disabled={busy} onclick={oncancel}>Cancel</button>{/if}
  </div>
</form>
