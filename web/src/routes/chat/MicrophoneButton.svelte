<script lang="ts">
  // Held while speaking, or pressed once before and once after: both work, with the keyboard too.
  import Mic from "@lucide/svelte/icons/mic";
  import type { Listening } from "$lib/voice/listening.svelte";
  import { player } from "$lib/voice/player.svelte";
  import { voiceSettings } from "$lib/voice/settings.svelte";

  let { listening, large = false }: { listening: Listening; large?: boolean } = $props();

  const HELD_MS = 400;
  /** When the press that started it began, while its click has not come yet. */
  let pressedAt: number | null = null;
  const on = $derived(listening.stage === "starting" || listening.stage === "listening");
  const label = $derived(on ? "Stop listening" : large ? "Ask by voice" : "Speak");
  /** From 0 to 1. The ring of the large button grows with it. */
  const level = $derived(listening.levels.at(-1) ?? 0);

  function pressed(event: PointerEvent) {
    pressedAt = null;
    if (event.button !== 0 || on) return;
    pressedAt = performance.now();
    // The press of a finger is no gesture that allows sound, but its release is.
    if (event.pointerType === "mouse") player.allowSound();
    listening.start();
  }

  function released() {
    const held = pressedAt !== null && performance.now() - pressedAt > HELD_MS;
    if (held && !voiceSettings.values.handsFree && on) listening.finish();
  }

  function clicked({ detail }: MouseEvent) {
    player.allowSound();
    const byPointer = detail > 0;
    if (byPointer && pressedAt !== null) pressedAt = null; // the press has done it
    else if (on) listening.finish();
    else listening.start();
  }
</script>

<button
  type="button"
  class={["btn touch-none select-none", large ? "btn-microphone" : "btn-icon rounded-xl", on || large ? "btn-primary" : "btn-quiet"]}
  style:--level={large && on ? 0.3 + 0.7 * level : undefined}
  aria-label={label}
  title={on ? label : voiceSettings.values.handsFree ? "Speak: press once" : "Speak: hold the button, or press it to start and stop"}
  disabled={listening.stage === "understanding"}
  onpointerdown={pressed}
  onpointerup={() => {
    player.allowSound();
    released();
  }}
  onpointerleave={released}
  onclick={clicked}
  oncontextmenu={(event) => pressedAt !== null && event.preventDefault()}
>
  <Mic class={large ? "size-10" : "size-4"} aria-hidden="true" />
</button>
