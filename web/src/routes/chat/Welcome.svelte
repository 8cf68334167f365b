<script lang="ts">
  // The empty chat: the microphone, questions that work, and for administrators what is still missing.
  import AudioLines from "@lucide/svelte/icons/audio-lines";
  import Mic from "@lucide/svelte/icons/mic";
  import { get } from "$lib/api";
  import { modelChoices } from "$lib/chat/models";
  import { manualHref } from "$lib/manual/addresses";
  import { isUnavailable, missingFor } from "$lib/models";
  import { owned } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { Page } from "$lib/types";
  import { speech } from "$lib/voice/available.svelte";
  import type { Listening } from "$lib/voice/listening.svelte";
  import InstallModels from "../../components/InstallModels.svelte";
  import Logo from "../../components/Logo.svelte";
  import LanguageModelOffer from "./LanguageModelOffer.svelte";
  import MicrophoneButton from "./MicrophoneButton.svelte";
  import SetupStep from "./SetupStep.svelte";

  let {
    listening,
    usesAllTools,
    onask,
  }: {
    listening: Listening;
    /** False if a virtual server is chosen, which may lack the tools of the examples. */
    usesAllTools: boolean;
    onask: (text: string) => Promise<boolean>;
  } = $props();

  /** Questions that need no tool. */
  const ALWAYS = ["What is 15 % of 80?", "What can you do?"];

  /** Questions that the person's tools answer. */
  const examples = owned<string[]>();
  const lacksLocalModels = owned<boolean>();
  let asking = $state(false);
  let installation = $state<SetupStep>();

  const questions = $derived([...(usesAllTools ? (examples.data ?? []) : []), ...ALWAYS]);
  const lacksLanguageModel = $derived(modelChoices.data?.length === 0);
  const offersLanguageModel = $derived(lacksLanguageModel && session.may("admin"));

  // An administrator may have installed speech since the last visit.
  void speech.look();
  void examples.load(async (signal) => (await get<Page<string>>("/examples", {}, { signal })).items);
  if (session.may("admin")) void lacksLocalModels.load(async (signal) => isUnavailable(await missingFor("chat", signal)));

  async function ask(question: string) {
    asking = true;
    await onask(question);
    asking = false;
  }
</script>

<div class="min-h-0 flex-1 overflow-y-auto">
  <!-- Not centred vertically: the microphone must stay under the finger when the page below it changes. -->
  <div class="mx-auto flex max-w-3xl flex-col items-center gap-5 px-4 pt-[4vh] pb-6 text-center sm:gap-7 sm:pt-[12vh]">
    <div class="grid size-28 place-items-center">
      {#if speech.listens}
        <MicrophoneButton {listening} large />
      {:else if speech.listens === false && lacksLocalModels.data}
        <button type="button" class="btn btn-primary btn-microphone" aria-label="Set up voice" title="Set up voice" onclick={() => installation?.highlight()}>
          <Mic class="size-10" aria-hidden="true" />
        </button>
      {:else if speech.listens === false && !lacksLocalModels.loading}
        <Logo class="size-20" />
      {/if}
    </div>
    <div class="space-y-2">
      <h1 class="text-2xl">What would you like to do?</h1>
      <p class="text-muted mx-auto max-w-md leading-relaxed text-balance">
        {speech.listens ? "Hold the microphone and speak, or type below." : "Choose an example, or type below."}
        Troupe asks you before it changes anything.
      </p>
    </div>
    <div class="space-y-3">
      <ul class="flex flex-wrap justify-center gap-2" aria-label="Examples">
        {#each questions as question (question)}
          <li><button type="button" class="btn h-auto min-h-9 rounded-full px-3.5 py-1.5 whitespace-normal" disabled={asking} onclick={() => ask(question)}>{question}</button></li>
        {/each}
      </ul>
      {#if lacksLanguageModel}
        <p class="text-muted text-sm">Short English requests work best. <a class="link" href={manualHref("reference/sentences")}>More examples</a></p>
      {/if}
    </div>
    {#if lacksLocalModels.data || offersLanguageModel}
      <div class="panel divide-line w-full max-w-2xl divide-y text-left">
        {#if lacksLocalModels.data}
          <SetupStep bind:this={installation} title="Voice and search by meaning" icon={AudioLines}>
            {#snippet description()}Small models run on your nodes. No audio leaves your machines.{/snippet}
            <InstallModels feature="chat" primary oninstalled={() => toasts.ok("Voice and search by meaning are ready")} />
          </SetupStep>
        {/if}
        {#if offersLanguageModel}<LanguageModelOffer />{/if}
      </div>
    {/if}
  </div>
</div>
