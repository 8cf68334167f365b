<script lang="ts">
  // What holds for all language models: the default, the fallback and the instructions.
  import { patch } from "$lib/api";
  import { toasts } from "$lib/toasts.svelte";
  import type { LanguageModelPatch, LanguageModelStatus } from "$lib/types";
  import Problem from "../../components/Problem.svelte";

  let { status, onstatus }: { status: LanguageModelStatus; onstatus: (status: LanguageModelStatus) => void } = $props();

  const id = $props.id();
  /** Only edited fields, so that the others follow the list of models. */
  let changes = $state<LanguageModelPatch>({});
  let saving = $state(false);
  let error = $state<Error | null>(null);
  const stored = $derived((status.models ?? []).filter((model) => !model.is_from_file));

  async function save(event: SubmitEvent) {
    event.preventDefault();
    saving = true;
    error = null;
    try {
      onstatus(await patch<LanguageModelStatus>("/language-model", changes));
      changes = {};
      toasts.ok("Settings saved");
    } catch (reason) {
      error = reason as Error;
    } finally {
      saving = false;
    }
  }
</script>

<section class="panel" aria-labelledby="{id}-title">
  <div class="panel-head"><h2 id="{id}-title">All conversations</h2></div>
  <form class="space-y-4 p-4" onsubmit={save}>
    {#if (status.models ?? []).length > 1}
      <div class="grid gap-4 sm:grid-cols-2">
        <div>
          <label class="label" for="{id}-default">Default model</label>
          <select id="{id}-default" class="field" disabled={status.connected?.is_from_file} bind:value={() => changes.default ?? status.connected?.name, (name) => (changes.default = name)}>
            {#each status.models as { name } (name)}<option value={name}>{name}</option>{/each}
          </select>
          <p class="hint">Answers unless a person chooses another model.</p>
        </div>
        <div>
          <label class="label" for="{id}-fallback">Fallback model</label>
          <select id="{id}-fallback" class="field" bind:value={() => (changes.fallback === undefined ? (status.fallback ?? null) : changes.fallback), (name) => (changes.fallback = name)}>
            <option value={null}>None</option>
            {#each stored as { name } (name)}<option value={name}>{name}</option>{/each}
          </select>
          <p class="hint">Gets the conversation when the chosen model fails.</p>
        </div>
      </div>
    {/if}
    <div>
      <label class="label" for="{id}-instructions">Instructions</label>
      <textarea id="{id}-instructions" class="field h-auto py-2" rows="5" placeholder="You work for Example Ltd. State prices in euros." bind:value={() => changes.instructions ?? status.instructions ?? "", (text) => (changes.instructions = text)}></textarea>
      <p class="hint">Every model follows these instructions, and may repeat them to any user.</p>
    </div>
    {#if error}<Problem {error} />{/if}
    <button type="submit" class="btn btn-primary" disabled={saving || Object.keys(changes).length === 0}>{saving ? "Saving …" : "Save"}</button>
  </form>
</section>
