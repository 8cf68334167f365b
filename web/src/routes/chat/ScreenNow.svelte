<script lang="ts">
  // The current capture of the person's screen, and the switch for screen reading on all nodes.
  import { get, put } from "$lib/api";
  import { moment } from "$lib/format";
  import { poll } from "$lib/poll";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { ScreenContext, ScreenSwitch } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";

  let { onclose }: { onclose: () => void } = $props();

  const LOOK_EVERY_MS = 2_000;
  const AGE_MS_MAX = 1_000;

  /** Null while screen reading is off. */
  const seen = new Resource<ScreenContext | null>();
  const screen = $derived(seen.data);
  let turning = false;
  let failure = $state.raw<Error | null>(null);

  async function look(signal: AbortSignal): Promise<ScreenContext | null> {
    const { on } = await get<ScreenSwitch>("/screen/switch", {}, { signal });
    return on ? get<ScreenContext>("/screen", { max_age_ms: AGE_MS_MAX }, { signal }) : null;
  }

  $effect(() => {
    seen.load(look);
    const stop = poll(LOOK_EVERY_MS, () => turning || seen.load(look), seen);
    return () => {
      stop();
      seen.clear();
    };
  });

  async function turn(box: HTMLInputElement) {
    turning = true;
    failure = null;
    seen.clear(); // A running request would be refused.
    try {
      await put<ScreenSwitch>("/screen/switch", { on: box.checked });
    } catch (error) {
      failure = error as Error;
    }
    turning = false;
    await seen.load(look);
    box.checked = seen.data !== null;
  }
</script>

<Dialog title="Screen text" wide {onclose}>
  {#if failure}<div class="mb-3"><Problem error={failure} what="Screen reading not changed" /></div>{/if}
  {#if seen.error}
    <Problem error={seen.error} />
  {:else if screen === undefined}
    <Loading label="Reading the screen" />
  {:else if screen === null}
    <p class="text-muted">Screen reading is off.</p>
  {:else}
    <p class="text-muted mb-2 text-sm">
      Captured by {screen.source} <time datetime={screen.captured_at}>{moment(screen.captured_at)}</time>. Troupe answers questions about your screen from this text. Other users cannot see the text.
    </p>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
    <pre class="border-line bg-raised max-h-[50dvh] overflow-auto rounded-lg border p-3 font-sans text-sm leading-relaxed break-words whitespace-pre-wrap" tabindex="0">{screen.summary_text}</pre>
  {/if}
  {#snippet footer()}
    {#if session.may("operator")}
      <label class="mr-auto flex items-center gap-2 text-sm">
        <input type="checkbox" role="switch" checked={screen !== null} disabled={screen === undefined && !seen.error} onchange={(event) => turn(event.currentTarget)} />
        <span>Allow screen reading<span class="text-muted block text-xs">Applies to all users on all nodes</span></span>
      </label>
    {/if}
    <button type="button" class="btn" onclick={onclose}>Close</button>
  {/snippet}
</Dialog>
