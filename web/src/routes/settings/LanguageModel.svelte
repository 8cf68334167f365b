<script lang="ts">
  import { get, path } from "$lib/api";
  import { count } from "$lib/format";
  import { poll } from "$lib/poll";
  import { FOLLOW_MS } from "$lib/polled.svelte";
  import { Resource } from "$lib/resource.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { LanguageModel, LanguageModelStatus } from "$lib/types";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Loading from "../../components/Loading.svelte";
  import Managed from "../../components/Managed.svelte";
  import Problem from "../../components/Problem.svelte";
  import ModelForm from "./ModelForm.svelte";
  import ModelSettings from "./ModelSettings.svelte";

  const POLL_MS = 2_000;
  const status = new Resource<LanguageModelStatus>();
  /** The open form, with the model that it changes. */
  let form = $state.raw<{ edited?: LanguageModel } | null>(null);
  let disconnecting = $state<string | null>(null);

  const models = $derived(status.data?.models ?? []);
  /** A model that takes longer to load than a request may take. */
  const loading = $derived(status.data?.trial != null && status.data.trial.problem == null);

  read();

  $effect(() => {
    if (!loading) return;
    form ??= {};
    // A failed request is repeated at the next interval.
    const timer = setInterval(() => get<LanguageModelStatus>("/language-model").then(tried, () => {}), POLL_MS);
    return () => clearInterval(timer);
  });

  // An error would replace an open form.
  $effect(() => poll(FOLLOW_MS, () => !form && models.length > 0 && read(), status));

  function read() {
    void status.load((signal) => get<LanguageModelStatus>("/language-model", {}, { signal }));
  }
  function tried(next: LanguageModelStatus) {
    status.data = next;
    if (next.trial) return;
    toasts.ok("Model connected");
    form = null;
  }
  function details({ context_tokens, prices }: LanguageModel): string {
    const context = context_tokens && `Context: ${count(context_tokens)} tokens`;
    const cost = prices && `A million tokens: ${prices.input} input, ${prices.cached_input ?? prices.input} cached, ${prices.output} output`;
    return [context, cost].filter(Boolean).join(" · ");
  }
</script>

<section class="panel" aria-label="Language models">
  <div class="panel-head">
    <h2>Language models</h2>
    <p class="text-muted text-xs">With a language model, Troupe answers complex questions in many languages and combines several tools. All nodes use the same models.</p>
  </div>
  {#if status.error}
    <div class="p-4"><Problem error={status.error} again={read} /></div>
  {:else if !status.data}
    <Loading />
  {:else}
    {#if models.length > 0}
      <ul class="divide-line border-line divide-y border-b">
        {#each models as model, place (model.name)}
          <li class="flex flex-wrap items-start gap-3 p-4">
            <div class="min-w-0 flex-1 basis-64 space-y-1 break-words">
              <p>
                <strong>{model.name}</strong> <Managed table="language_models" name={model.name} />
                {#each [place === 0 && models.length > 1 && "default", model.name === status.data.fallback && "fallback"].filter(Boolean) as role (role)}
                  <span class="bg-accent-soft text-accent ml-1 rounded-full px-2 py-0.5 text-xs font-medium">{role}</span>
                {/each}
              </p>
              <p class="text-muted font-mono text-xs">{model.model} at {model.url}</p>
              <p class="text-muted text-xs">{details(model)}</p>
              {#if model.problem}<p class="text-bad text-sm">Unavailable: {model.problem}</p>{/if}
              {#if model.advice}<p class="text-sm">{model.advice}</p>{/if}
              {#if model.is_from_file}
                <p class="text-muted text-sm"><code class="font-mono">router.planner_url</code> in this node's configuration file sets this model. To choose the default on this page, remove that setting and restart the node.</p>
              {/if}
            </div>
            {#if !model.is_from_file}
              <div class="flex gap-2">
                <button type="button" class="btn btn-small" aria-label="Edit {model.name}" onclick={() => (form = { edited: model })}>Edit</button>
                <button type="button" class="btn btn-small btn-danger" aria-label="Disconnect {model.name}" onclick={() => (disconnecting = model.name ?? null)}>Disconnect</button>
              </div>
            {/if}
          </li>
        {/each}
      </ul>
    {/if}
    <div class="space-y-6 p-4">
      {#if models.length === 0}<p>No language model is connected. The phrasebook answers simple questions.</p>{/if}
      {#if form || models.length === 0}
        {#key form?.edited}
          <ModelForm status={status.data} edited={form?.edited} onstatus={tried} oncancel={models.length > 0 ? () => (form = null) : undefined} />
        {/key}
      {:else}
        <button type="button" class="btn" onclick={() => (form = {})}>Add model</button>
      {/if}
    </div>
  {/if}
</section>

{#if status.data && models.length > 0}<ModelSettings status={status.data} onstatus={(next) => (status.data = next)} />{/if}

{#if disconnecting !== null}
  {const name = $derived(disconnecting)}
  <ConfirmChange title="Disconnect {name}" action="Disconnect" request={{ method: "DELETE", path: path`/language-models/${name}` }} ondone={() => ((form = null), read())} onclose={() => (disconnecting = null)}>
    <Managed table="language_models" {name} warns />
    <p>Troupe deletes the API key. {models.length > 1 ? "Conversations with this model continue with the default model." : "Without a language model, Troupe answers only simple questions."}</p>
  </ConfirmChange>
{/if}
