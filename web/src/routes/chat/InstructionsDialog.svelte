<script lang="ts">
  // The person's own instructions for the language model.
  import { get, put } from "$lib/api";
  import { Resource } from "$lib/resource.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { OwnInstructions } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import Problem from "../../components/Problem.svelte";

  let { onclose }: { onclose: () => void } = $props();

  const id = $props.id();
  const stored = new Resource<OwnInstructions>();
  void stored.load((signal) => get<OwnInstructions>("/instructions", undefined, { signal }));
  let text = $derived(stored.data?.text ?? "");
  let saving = $state(false);
  let error = $state.raw<Error | null>(null);

  async function save() {
    saving = true;
    try {
      await put("/instructions", { text } satisfies OwnInstructions);
      toasts.ok("Instructions saved");
      onclose();
    } catch (reason) {
      error = reason as Error;
      saving = false;
    }
  }
</script>

<Dialog title="Your instructions" {onclose}>
  <Loaded resource={stored}>
    <label class="label" for={id}>Instructions for the language model</label>
    <textarea {id} class="field" rows="8" dir="auto" aria-describedby="{id}-hint" placeholder="I work in sales. Answer briefly, and give amounts in euros." bind:value={text}></textarea>
    <p id="{id}-hint" class="hint mb-2">They apply to all your conversations with a language model.</p>
    {#if error}<Problem {error} what="Instructions not saved" />{/if}
  </Loaded>
  {#snippet footer()}
    <button type="button" class="btn" onclick={onclose}>Cancel</button>
    <button type="button" class="btn btn-primary" disabled={saving || !stored.data} onclick={save}>Save</button>
  {/snippet}
</Dialog>
