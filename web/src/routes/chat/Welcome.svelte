<script lang="ts">
  import { get } from "$lib/api";
  import { modelChoices } from "$lib/chat/models";
  import { manualHref } from "$lib/manual/addresses";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { Page } from "$lib/types";
  import Logo from "../../components/Logo.svelte";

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
  const lacksModel = $derived(modelChoices.data?.length === 0);
</script>

<div class="min-h-0 flex-1 overflow-y-auto">
  <div class="mx-auto flex min-h-full max-w-2xl flex-col items-center justify-center gap-6 px-4 py-10 text-center">
    <Logo class="size-14" />
    <div class="space-y-2">
      <h1 class="text-2xl">What would you like to do?</h1>
      <p class="text-muted mx-auto max-w-md leading-relaxed">
        {#if lacksModel}Without a language model, Troupe understands a fixed set of <a class="link" href={manualHref("reference/sentences")}>English sentences</a>: sums, dates, files, tables and simple requests to a tool.
        {:else if modelChoices.data}Ask in your own words, and Troupe finds a tool that can answer.{/if}
        Troupe asks you before it changes anything.
      </p>
    </div>
    <ul class="flex min-h-20 flex-wrap content-start justify-center gap-2">
      {#each [...(examples.data ?? []), ALWAYS] as example (example)}
        <li><button type="button" class="btn h-auto min-h-9 py-1.5 whitespace-normal" disabled={asking} onclick={() => ask(example)}>{example}</button></li>
      {/each}
    </ul>
    {#if lacksModel && session.may("admin")}
      <p class="text-muted text-sm">For questions in your own words and for tasks with several tools, <a class="link" href="#/settings">connect a language model</a>.</p>
    {/if}
  </div>
</div>
