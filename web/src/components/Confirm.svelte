<script lang="ts">
  // Asks for confirmation. With `typed`, the person has to type a name, which prevents accidental confirmation.
  import type { Snippet } from "svelte";
  import FormDialog from "./FormDialog.svelte";

  let {
    title,
    action,
    typed,
    danger = true,
    disabled = false,
    onconfirm,
    onclose,
    children,
  }: {
    title: string;
    action: string;
    typed?: string;
    danger?: boolean;
    disabled?: boolean;
    onconfirm: () => Promise<void>;
    onclose: () => void;
    children: Snippet;
  } = $props();

  const id = $props.id();
  let entered = $state("");

  async function confirm() {
    await onconfirm();
    onclose();
  }
</script>

<FormDialog {title} {onclose} {action} working="Working …" {danger} disabled={disabled || (typed !== undefined && entered.trim() !== typed)} onsubmit={confirm}>
  <div class="space-y-2 text-sm leading-relaxed">{@render children()}</div>
  {#if typed !== undefined}
    <div>
      <label class="label" for="{id}-typed">Type <code class="bg-raised border-line rounded border px-1 font-mono text-xs break-all">{typed}</code> to confirm</label>
      <!-- svelte-ignore a11y_autofocus -->
      <input id="{id}-typed" class="field font-mono" autocomplete="off" spellcheck="false" autofocus bind:value={entered} />
    </div>
  {/if}
</FormDialog>
