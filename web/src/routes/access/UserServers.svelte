<script lang="ts">
  // Whether a user may use all servers, or only some.
  import { untrack } from "svelte";
  import { accessRules, users } from "$lib/access/api";
  import { callersOfUser, type ChosenServers, differsFrom, listRule, listsFor, ownList, storedList } from "$lib/access/server-lists";
  import { getTagged, path, wasAborted } from "$lib/api";
  import { write } from "$lib/changes/write";
  import { followed } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { AccessRule } from "$lib/types";
  import Loaded from "../../components/Loaded.svelte";
  import Problem from "../../components/Problem.svelte";
  import ServerChoice from "./ServerChoice.svelte";

  let { user, onsaved }: { user: string; onsaved: () => void } = $props();

  // The page renews its data, which must not discard a choice.
  const name = untrack(() => user);
  const caller = `user:${name}`;
  const lists = followed(readLists);
  async function readLists(signal: AbortSignal) {
    const [{ role, member_of }, rules] = await Promise.all([users.read(name, { signal }), accessRules.list({ signal })]);
    const own = ownList(rules, caller);
    return { own, others: listsFor(rules, callersOfUser(name, role, member_of)).filter((list) => list !== own) };
  }
  /** From the first tick on, the form no longer follows the list. */
  let draft = $state.raw<{ loaded: ChosenServers; edited: ChosenServers } | null>(null);
  const saved = $derived(lists.data?.own?.except_servers ?? null);
  const chosen = $derived(draft ? draft.edited : saved);
  let shownWarnings = $state.raw<string[]>([]);
  let saving = $state(false);
  let error = $state.raw<Error | null>(null);

  function choose(edited: ChosenServers) {
    draft = { loaded: draft ? draft.loaded : saved, edited };
  }

  async function writeList({ loaded, edited }: NonNullable<typeof draft>) {
    // An expired list counts as none, but is still the rule to replace.
    let stored: AccessRule | undefined;
    const inForce = () => stored && ownList([stored], caller);
    await write({
      subject: `user ${name}`,
      loaded: { servers: loaded },
      edited: { servers: edited },
      async read() {
        const id = storedList(await accessRules.list(), caller)?.id;
        const tagged = id === undefined ? undefined : await getTagged<AccessRule>(path`/access/rules/${id}`);
        stored = tagged?.data;
        return { fields: { servers: inForce()?.except_servers ?? null }, etag: tagged?.etag, isNew: !stored };
      },
      request: ({ servers }) =>
        servers
          ? { method: "POST", path: "/access/rules", body: { ...listRule(caller, servers, inForce()), name: stored?.id, note: stored?.note } }
          : { method: "DELETE", path: path`/access/rules/${stored?.id ?? ""}` },
      show: (_, servers) => (servers === null ? "all servers" : undefined),
      shownWarnings,
    });
  }

  async function save(event: SubmitEvent) {
    event.preventDefault();
    if (!draft) return;
    const done = onsaved;
    saving = true;
    error = null;
    try {
      await writeList(draft);
      toasts.ok(`Servers of ${name} saved`);
      await lists.load(readLists);
      draft = null;
      done();
    } catch (reason) {
      if (!wasAborted(reason)) error = reason as Error;
    } finally {
      saving = false;
    }
  }
</script>

<section class="panel" aria-label="Servers of {name}" aria-busy={lists.loading && !lists.data}>
  <div class="panel-head"><h2>Servers of {name}</h2><p class="text-muted text-xs">Applies only to {name}, with all keys and clients.</p></div>
  <Loaded resource={lists}>
    {#snippet children({ own, others })}
      <form class="max-w-3xl space-y-3 p-4" onsubmit={save}>
        <ServerChoice bind:chosen={() => chosen, choose} bind:shownWarnings stored={own} {others} previewed={chosen && listRule(caller, chosen, own)} />
        {#if error}<Problem {error} />{/if}
        {#if session.may("admin")}<button type="submit" class="btn btn-primary" disabled={saving || !differsFrom(own, chosen)}>{saving ? "Saving …" : "Save"}</button>{/if}
      </form>
    {/snippet}
  </Loaded>
</section>
