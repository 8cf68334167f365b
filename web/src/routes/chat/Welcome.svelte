<script lang="ts">
  import { link } from "svelte-spa-router";
  import { get } from "$lib/api";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { LanguageModelStatus, Page } from "$lib/types";
  import Logo from "../../components/Logo.svelte";
  import FirstSteps from "../start/FirstSteps.svelte";

  let { onask }: { onask: (text: string) => Promise<boolean> } = $props();

  const ALWAYS = "What can you do?";

  let asking = $state(false);

  async function ask(example: string) {
    asking = true;
    await onask(example);
    asking = false;
  }

  /** Questions that the connected tools answer. */
  const examples = new Resource<string[]>();
  void examples.load(async (signal) => (await get<Page<string>>("/examples", {}, { signal })).items);
  const model = new Resource<LanguageModelStatus>();
  if (session.may("admin")) void model.load((signal) => get<LanguageModelStatus>("/language-model", {}, { signal }));
</script>

<div class="min-h-0 flex-1 overflow-y-auto">
  <div class="mx-auto flex min-h-full max-w-2xl flex-col items-center justify-center gap-6 px-4 py-10 text-center">
    <Logo class="size-14" />
    <div class="space-y-2">
      <h1 class="text-2xl">What would you like to do?</h1>
      <p class="text-muted mx-auto max-w-md leading-relaxed">
        Ask in your own words. Troupe finds a tool that can answer, and asks you before it changes anything.
      </p>
    </div>
    <ul class="flex min-h-20 flex-wrap content-start justify-center gap-2">
      {#each [...(examples.data ?? []), ALWAYS] as example (example)}
        <li><button type="button" class="btn h-auto min-h-9 py-1.5 whitespace-normal" disabled={asking} onclick={() => ask(example)}>{example}</button></li>
      {/each}
    </ul>
    {#if session.may("admin")}
      <FirstSteps />
      {#if model.data && !model.data.connected}
        <p class="text-muted text-sm">For complex questions and for tasks with several tools, <a class="link" href="/settings" use:link>connect a language model</a>.</p>
      {/if}
    {:else}
      <p class="text-muted text-sm">To use these tools in Claude, Cursor or another program, <a class="link" href="/connect" use:link>connect a client</a>.</p>
    {/if}
  </div>
</div>
