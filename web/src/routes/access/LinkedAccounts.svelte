<script lang="ts">
  // The accounts of the authorization server that belong to a user. Each link is a change of its own, so none is part of the user's form.
  import { users } from "$lib/access/api";
  import type { User } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";
  import Problem from "../../components/Problem.svelte";

  /** `unlinked` are the accounts that are users by themselves. */
  let { user, unlinked, onchanged, onclose }: { user: User; unlinked: string[]; onchanged: () => void; onclose: () => void } = $props();

  const id = $props.id();
  let account = $state("");
  let busy = $state(false);
  let error = $state.raw<Error | null>(null);

  async function change(request: Promise<unknown>) {
    const report = onchanged;
    [busy, error] = [true, null];
    await request.then(() => (account = ""), (reason) => (error = reason));
    busy = false;
    report();
  }
</script>

<Dialog title="Linked accounts of {user.name}" {onclose}>
  <div class="space-y-4 text-sm">
    <p>Accounts of your authorization server that belong to {user.name}. Until you link an account, Troupe lists the account as a separate user.</p>
    {#each user.accounts ?? [] as { id, name } (id)}
      <p class="flex items-center justify-between gap-3 wrap-anywhere">
        {name}<button type="button" class="btn btn-small" aria-label="Unlink {name}" disabled={busy} onclick={() => change(users.unlink(user.name, name))}>Unlink</button>
      </p>
    {/each}
    <form class="flex items-end gap-3" onsubmit={(event) => (event.preventDefault(), change(users.link(user.name, account.trim())))}>
      <div class="min-w-0 flex-1">
        <label class="label" for="{id}-account">Account</label>
        <input id="{id}-account" class="field" list="{id}-accounts" required autocomplete="off" spellcheck="false" bind:value={account} />
        <datalist id="{id}-accounts">{#each unlinked as name (name)}<option value={name}></option>{/each}</datalist>
      </div>
      <button type="submit" class="btn btn-primary" disabled={busy}>Link</button>
    </form>
    {#if error}<Problem {error} />{/if}
  </div>
  {#snippet footer()}<button type="button" class="btn" onclick={onclose}>Done</button>{/snippet}
</Dialog>
