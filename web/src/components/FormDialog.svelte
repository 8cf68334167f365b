<script lang="ts">
  // A dialog with a form. It is busy while `onsubmit` runs, and shows what that throws. `other` is a second submit button.
  import type { Snippet } from "svelte";
  import { wasAborted } from "$lib/api";
  import Dialog from "./Dialog.svelte";
  import Problem from "./Problem.svelte";

  type Buttons = { action: string; working?: string; other?: string; disabled?: boolean; danger?: boolean };
  type Props = Buttons & { title: string; wide?: boolean; onsubmit: (isOther: boolean) => Promise<void>; onclose: () => void; children: Snippet };
  let { title, wide = false, action, working = "Saving …", other, disabled = false, danger = false, onsubmit, onclose, children }: Props = $props();

  const id = $props.id();
  let busy = $state(false);
  let error = $state.raw<Error | null>(null);

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (busy || disabled) return;
    busy = true;
    error = null;
    try {
      await onsubmit(event.submitter?.getAttribute("name") === "other");
    } catch (reason) {
      if (!wasAborted(reason)) error = reason as Error;
    } finally {
      busy = false;
    }
  }
</script>

<Dialog {title} {onclose} {wide}>
  <form {id} class={wide ? "space-y-5" : "space-y-4"} onsubmit={submit}>
    {@render children()}
    {#if error}<Problem {error} />{/if}
  </form>
  {#snippet footer()}
    <button type="button" class="btn" onclick={onclose}>Cancel</button>
    <button type="submit" form={id} class={["btn", danger ? "btn-danger" : "btn-primary"]} disabled={busy || disabled}>{busy ? working : action}</button>
    {#if other}<button type="submit" form={id} class="btn" name="other" disabled={busy || disabled}>{other}</button>{/if}
  {/snippet}
</Dialog>
