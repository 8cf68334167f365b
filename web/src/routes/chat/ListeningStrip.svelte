<script lang="ts">
  // What the page hears: how loud it is, the words so far, or why it hears nothing.
  import MicOff from "@lucide/svelte/icons/mic-off";
  import X from "@lucide/svelte/icons/x";
  import { speech } from "$lib/voice/available.svelte";
  import type { Listening } from "$lib/voice/listening.svelte";
  import { MULTILINGUAL_MODEL } from "$lib/voice/openai";
  import { voiceSettings } from "$lib/voice/settings.svelte";

  let { listening }: { listening: Listening } = $props();

  const BARS = 32;
  const HEIGHT = 24;
  /** A bar for each moment, around the middle, the newest at the right. */
  const bars = $derived(
    listening.levels
      .map((level, index) => {
        const half = Math.max(1, (level * HEIGHT) / 2);
        return `M${4 * (BARS - listening.levels.length + index) + 2} ${HEIGHT / 2 - half}v${2 * half}`;
      })
      .join(""),
  );
  const state = $derived(
    {
      off: "",
      starting: "Waiting for the microphone …",
      listening: listening.speaking || !voiceSettings.values.handsFree ? "Listening" : "Speak now",
      understanding: "Transcribing …",
    }[listening.stage],
  );
</script>

<div role="status" class="mx-auto max-w-3xl">
  {#if listening.problem}
    <div class="bg-warn-soft border-warn/40 mb-2 flex items-start gap-3 rounded-xl border p-3 text-sm">
      <MicOff class="text-warn mt-0.5 size-4 shrink-0" aria-hidden="true" />
      <p class="min-w-0 flex-1 break-words">{listening.problem}</p>
      <button type="button" class="btn btn-quiet btn-small btn-icon -m-1" aria-label="Dismiss" onclick={() => (listening.problem = null)}><X class="size-4" aria-hidden="true" /></button>
    </div>
  {:else if listening.stage !== "off"}
    {#if speech.mayMishear}<p class="text-muted mb-1 text-xs">This node understands only English. For other languages, an administrator can install the model {MULTILINGUAL_MODEL}.</p>{/if}
    <div class="panel mb-2 flex min-h-11 items-center gap-3 px-3 py-2 text-sm">
      <svg viewBox="0 0 {4 * BARS} {HEIGHT}" class={["h-6 w-32 shrink-0", listening.speaking ? "text-accent" : "text-line-strong"]} aria-hidden="true">
        <path d={bars} stroke="currentColor" stroke-width="2" stroke-linecap="round" />
      </svg>
      <span class="text-muted shrink-0">{state}</span>
      <span class="min-w-0 flex-1 truncate [direction:rtl] text-left" aria-hidden="true"><bdi>{listening.partial}</bdi></span>
      <button type="button" class="btn btn-quiet btn-small btn-icon -mr-1" aria-label="Discard the recording" title="Discard the recording" onclick={() => listening.stop()}><X class="size-4" aria-hidden="true" /></button>
    </div>
  {/if}
</div>
