<script lang="ts">
  // For administrators: proposes the language models on the node's machine. Only a click connects one.
  import Sparkles from "@lucide/svelte/icons/sparkles";
  import { onDestroy } from "svelte";
  import { connectModel, findLocalModels, type LocalModels } from "$lib/chat/local-models";
  import { readModelChoices } from "$lib/chat/models";
  import { owned } from "$lib/resource.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import Problem from "../../components/Problem.svelte";
  import SetupStep from "./SetupStep.svelte";

  const found = owned<LocalModels>();
  const leaving = new AbortController();
  let chosenIndex = $state(0);
  let connecting = $state(false);
  let error = $state.raw<Error | null>(null);

  const models = $derived(found.data?.models ?? []);
  const chosen = $derived(models[chosenIndex]);

  // After a failed search, the link to the settings remains.
  void found.load(findLocalModels);
  onDestroy(() => leaving.abort());

  async function connect(url: string, model: string) {
    connecting = true;
    error = null;
    try {
      await connectModel({ url, model }, leaving.signal);
      toasts.ok(`${model} is connected`);
      readModelChoices();
    } catch (reason) {
      error = reason as Error;
      connecting = false;
    }
  }
</script>

<SetupStep title="Questions in your own words" icon={Sparkles}>
  {#snippet description()}
    {#if !chosen}
      A language model understands any wording and language, and combines tools.
    {:else if found.data?.isOneMachine}
      {chosen.program} on Troupe's machine has the language model <strong class="text-ink font-medium">{chosen.model}</strong>. Connect it for all users, or <a class="link" href="#/settings">use another provider</a>.
    {:else}
      {chosen.program} on this node's machine has the language model <strong class="text-ink font-medium">{chosen.model}</strong>. Connect it with a URL that the other nodes can reach, too.
    {/if}
  {/snippet}
  {#if chosen && found.data?.isOneMachine}
    {const { url, model } = $derived(chosen)}
    <div class="flex max-w-full gap-2">
      {#if models.length > 1}
        <select class="field w-44 min-w-0" aria-label="Language model" disabled={connecting} bind:value={chosenIndex}>
          {#each models as { model }, index (index)}<option value={index}>{model}</option>{/each}
        </select>
      {/if}
      <button type="button" class="btn" disabled={connecting} onclick={() => connect(url, model)}>Connect</button>
    </div>
    {#if connecting}
      <p class="text-muted flex w-full items-center gap-2 text-sm" role="status">
        <span class="bg-accent animate-breathe size-2 shrink-0 rounded-full" aria-hidden="true"></span>Testing a tool call. A large model may take minutes to load.
      </p>
    {:else if error}
      <div class="w-full" {@attach (element) => void element.scrollIntoView({ block: "nearest" })}><Problem {error} what="Model not connected" /></div>
    {/if}
  {:else}
    <a class="btn" href="#/settings">Connect a language model</a>
  {/if}
</SetupStep>
