<script lang="ts">
  // Asks for confirmation. With `typed`, the person has to type a name, which prevents accidental confirmation.
  import type { Snippet } from "svelte";
  import Dialog from "./Dialog.svelte";
  import Problem from "./Problem.svelte";

  let {
    title,
    action,
    typed,
    danger = true,
    onconfirm,
    onclose,
    children,
  }: {
    title: string;
    action: string;
    typed?: string;
    danger?: boolean;
    onconfirm: () => Promise<void>;
    onclose: () => void;
    children: Snippet;
  } = $props();

  const id = $props.id();
  let entered = $state("");
  let busy = $state(false);
  let error = $state<Error | null>(null);
  const ready = $derived(!busy && (typed === undefined || entered.trim() === typed));

  async function confirm(event: SubmitEvent) {
    event.preventDefault();
    if (!ready) return;
    busy = true;
    error = null;
    try {
      await onconfirm();
      onclose();
    } catch (reason) {
      error = reason as Error;
    } finally {
      busy = false;
    }
  }
</script>

<Dialog {title} {onclose}>
  <form id="{id}-form" class="space-y-4 text-sm" onsubmit={confirm}>
    <div class="space-y-2 leading-relaxed">{@render children()}</div>
    {#if typed !== undefined}
      <div>
        <label class="label" for="{id}-typed">Type <code class="bg-raised border-line rounded border px-1 font-mono text-xs break-all">{typed}</code> to confirm</label>
        <!-- svelte-ignore a11y_autofocus -->
        <input id="{id}-typed" class="field font-mono" autocomplete="off" spellcheck="false" autofocus bind:value={entered} />
      </div>
    {/if}
    {#if error}<Problem {error} />{/if}
  </form>
  {#snippet footer()}
    <button type="button" class="btn" onclick={onclose}>Cancel</button>
    <button type="submit" form="{id}-form" class={["btn", danger ? "btn-danger" : "btn-primary"]} disabled={!ready}>{busy ? "Working …" : action}</button>
  {/snippet}
</Dialog>
