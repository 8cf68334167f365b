<script lang="ts">
  // Whether a user may use all servers, or only some.
  import { untrack } from "svelte";
  import { accessRules, users } from "$lib/access/api";
  import { callersOfUser, type ChosenServers, differsFrom, listRule, listsFor, ownList } from "$lib/access/server-lists";
  import { polled } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import Problem from "../../components/Problem.svelte";
  import ServerChoice from "./ServerChoice.svelte";

  let { user, onsaved }: { user: string; onsaved: () => void } = $props();

  // The page renews its data, which must not discard a choice.
  const name = untrack(() => user);
  const caller = `user:${name}`;
  const lists = polled(() => null, async (signal) => {
    const [{ role, member_of }, rules] = await Promise.all([users.read(name, { signal }), accessRules.list({ signal })]);
    const own = ownList(rules, caller);
    return { own, others: listsFor(rules, callersOfUser(name, role, member_of)).filter((list) => list !== own) };
  });
  let chosen: ChosenServers = $derived(lists.data?.own?.except_servers ?? null);
  let shownWarnings = $state.raw<string[]>([]);
  let saving = $state(false);
  let error = $state.raw<Error | null>(null);

  async function save(event: SubmitEvent) {
    event.preventDefault();
    const saved = onsaved;
    saving = true;
    error = null;
    try {
      await accessRules.setServerList(caller, chosen, lists.data?.own, shownWarnings);
      toasts.ok(`Servers of ${name} saved`);
      lists.read();
      saved();
    } catch (reason) {
      error = reason as Error;
    } finally {
      saving = false;
    }
  }
</script>

<section class="panel" aria-label="Servers of {name}" aria-busy={lists.loading}>
  <div class="panel-head"><h2>Servers of {name}</h2><p class="text-muted text-xs">Applies only to {name}, with all keys and clients.</p></div>
  <Loaded resource={lists}>
    {#snippet children({ own, others })}
      <form class="max-w-3xl space-y-3 p-4" onsubmit={save}>
        <ServerChoice bind:chosen bind:shownWarnings stored={own} {others} previewed={chosen && listRule(caller, chosen, own)} />
        {#if error}<Problem {error} />{/if}
        {#if session.may("admin")}<button type="submit" class="btn btn-primary" disabled={saving || lists.loading || !differsFrom(own, chosen)}>{saving ? "Saving …" : "Save"}</button>{/if}
      </form>
    {/snippet}
  </Loaded>
</section>
