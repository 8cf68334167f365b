<script lang="ts">
  // A status as colour, shape and word, so that it does not depend on seeing colours.
  import { TONES, toneOf } from "$lib/tone";
  import { words } from "$lib/format";

  let { status, detail, bare = false }: { status: string; detail?: string | null; bare?: boolean } = $props();
  /** Statuses whose name says too little. */
  const TEXTS: Record<string, string> = { ask: "approval needed" };
  const tone = $derived(toneOf(status));
</script>

<span class={["inline-flex h-6 items-center gap-1.5 text-xs font-medium whitespace-nowrap", TONES[tone].text, !bare && ["rounded-md px-2", TONES[tone].soft]]} title={detail ?? undefined}>
  <svg viewBox="0 0 10 10" class={["size-2 shrink-0", (tone === "probe" || status === "busy") && "animate-breathe"]} aria-hidden="true" fill="currentColor">
    {#if tone === "bad"}
      <path d="M5 .5 9.5 5 5 9.5.5 5Z" />
    {:else if tone === "warn"}
      <path d="M5 .8 9.6 9H.4Z" />
    {:else if tone === "idle"}
      <circle cx="5" cy="5" r="3.6" fill="none" stroke="currentColor" stroke-width="1.8" />
    {:else}
      <circle cx="5" cy="5" r="4.4" />
    {/if}
  </svg>
  {TEXTS[status] ?? words(status)}
</span>
