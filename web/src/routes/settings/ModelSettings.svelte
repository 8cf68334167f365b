<script lang="ts">
  // What holds for all language models: the default, the fallback and the instructions.
  import { wasAborted } from "$lib/api";
  import { changedFields } from "$lib/changes/merge";
  import { readFields, write } from "$lib/changes/write";
  import { toasts } from "$lib/toasts.svelte";
  import type { LanguageModelStatus } from "$lib/types";
  import Problem from "../../components/Problem.svelte";

  let { status, onstatus }: { status: LanguageModelStatus; onstatus: (status: LanguageModelStatus) => void } = $props();

  type Fields = ReturnType<typeof fieldsOf>;
  const fieldsOf = ({ connected, fallback, instructions }: LanguageModelStatus) => ({ default: connected?.name, fallback: fallback ?? null, instructions: instructions ?? "" });

  const id = $props.id();
  /** Only edited fields, so that the others follow the list of models. */
  let changes = $state.raw<Partial<Fields>>({});
  /** What each edited field showed before its first change. */
  let loaded: Partial<Fields> = {};
  let saving = $state(false);
  let error = $state<Error | null>(null);
  const stored = $derived((status.models ?? []).filter((model) => !model.is_from_file));
  const shown = $derived({ ...fieldsOf(status), ...changes });

  function change<Name extends keyof Fields>(name: Name, value: Fields[Name]) {
    loaded = { [name]: shown[name], ...loaded };
    changes = { ...changes, [name]: value };
  }

  async function save(event: SubmitEvent) {
    event.preventDefault();
    saving = true;
    error = null;
    try {
      const saved = await write<Fields, LanguageModelStatus>({
        subject: "language models",
        loaded: { ...shown, ...loaded },
        edited: shown,
        read: readFields("/language-model", fieldsOf),
        request: (wanted, present) => ({ method: "PATCH", path: "/language-model", body: changedFields(present, wanted) }),
        labels: { default: "Default model", fallback: "Fallback model" },
      });
      if (saved) onstatus(saved);
      [changes, loaded] = [{}, {}];
      toasts.ok("Settings saved");
    } catch (reason) {
      if (!wasAborted(reason)) error = reason as Error;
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
          <select id="{id}-default" class="field" disabled={status.connected?.is_from_file} bind:value={() => shown.default, (name) => change("default", name)}>
            {#each status.models as { name } (name)}<option value={name}>{name}</option>{/each}
          </select>
          <p class="hint">Answers unless a person chooses another model.</p>
        </div>
        <div>
          <label class="label" for="{id}-fallback">Fallback model</label>
          <select id="{id}-fallback" class="field" bind:value={() => shown.fallback, (name) => change("fallback", name)}>
            <option value={null}>None</option>
            {#each stored as { name } (name)}<option value={name}>{name}</option>{/each}
          </select>
          <p class="hint">Gets the conversation when the chosen model fails.</p>
        </div>
      </div>
    {/if}
    <div>
      <label class="label" for="{id}-instructions">Instructions</label>
      <textarea id="{id}-instructions" class="field h-auto py-2" rows="5" placeholder="You work for Example Ltd. State prices in euros." bind:value={() => shown.instructions, (text) => change("instructions", text)}></textarea>
      <p class="hint">Every model follows these instructions, and may repeat them to any user.</p>
    </div>
    {#if error}<Problem {error} />{/if}
    <button type="submit" class="btn btn-primary" disabled={saving || Object.keys(changes).length === 0}>{saving ? "Saving …" : "Save"}</button>
  </form>
</section>
