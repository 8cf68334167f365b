<script lang="ts">
  // Creates a group, or changes the members, claims and servers of one.
  import { untrack } from "svelte";
  import { accessRules, groups, users } from "$lib/access/api";
  import { membershipChanges } from "$lib/access/groups";
  import { knownServers } from "$lib/access/known";
  import { callersOfUser, type ChosenServers, listRule, listsFor, ownList } from "$lib/access/server-lists";
  import type { AccessRule, Group, ListedUser } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import ListField from "../../components/ListField.svelte";
  import Managed from "../../components/Managed.svelte";
  import ServerChoice from "./ServerChoice.svelte";

  type Props = { group: Group | null; taken: string[]; known: ListedUser[]; rules: AccessRule[]; onclose: () => void; onsaved: () => void };
  let { group, taken, known, rules, onclose, onsaved }: Props = $props();

  const id = $props.id();
  const before = untrack(() => group);
  let name = $state(before?.name ?? "");
  let members = $state(untrack(() => known.filter((user) => before && user.groups?.includes(before.name)).map((user) => user.name)));
  let claims = $state(before?.claims ?? []);
  let owns = $state(before?.owns ?? []);
  let audits = $state(before?.audits ?? false);
  let plans = $state(before?.plans ?? false);
  let servers = $state.raw<string[]>([]);
  /** A second attempt to save starts from the list that the first one has written. */
  let stored = $state.raw(untrack(() => (before ? ownList(rules, `group:${before.name}`) : undefined)));
  let chosen = $state.raw<ChosenServers>(untrack(() => stored?.except_servers ?? null));
  let shownWarnings = $state.raw<string[]>([]);
  const others = $derived.by(() => {
    const people = known.filter((user) => members.includes(user.name) || user.member_of.includes(name));
    const callers = ["everyone", `group:${name}`, ...people.flatMap((user) => callersOfUser(user.name, user.role, user.member_of))];
    return listsFor(rules, callers).filter((list) => list.id !== stored?.id);
  });
  /** Whether the group exists while its members are still being added. */
  let isCreated = $state(false);

  void knownServers().then((found) => (servers = found));

  async function save() {
    const [done, close] = [onsaved, onclose];
    try {
      if (!before && !isCreated && taken.includes(name.trim())) throw new Error(`The group ${name.trim()} already exists. Edit that group instead.`);
      const { name: saved } = await groups.put({ name: name.trim(), claims, owns, audits, plans });
      isCreated = true;
      stored = await accessRules.setServerList(`group:${saved}`, chosen, stored, shownWarnings);
      // Another administrator may have changed users since the dialog was opened.
      for (const change of membershipChanges(saved, members, await users.list())) {
        await users.change(change.name, { groups: change.groups });
      }
      close();
    } finally {
      done();
    }
  }
</script>

<FormDialog title={before ? `Edit ${before.name}` : "Add group"} {onclose} action={before ? "Save" : "Add"} disabled={name.trim() === ""} onsubmit={save}>
  <Managed table="groups" name={before?.name} warns />
  {#if !before}
    <div>
      <label class="label" for="{id}-name">Name</label>
      <input id="{id}-name" class="field" required maxlength="64" autocomplete="off" placeholder="sales" readonly={isCreated} bind:value={name} />
    </div>
  {/if}
  <ListField label="Members" bind:values={members} known={known.map((user) => user.name)} placeholder="Add a user" />
  <ServerChoice bind:chosen bind:shownWarnings {stored} {others} previewed={before && chosen && listRule(`group:${before.name}`, chosen, stored)} />
  <ListField
    label="Single sign-on groups"
    bind:values={claims}
    placeholder="crm-users"
    hint="Accounts whose “groups” claim contains one of these values also belong to this group."
  />
  <ListField label="Owned servers" bind:values={owns} known={servers} placeholder="Add a server" hint="The members manage the settings, access rules and approvals of these servers, but not their commands, addresses or sandboxes." />
  <div>
    <label class="flex items-center gap-2 text-sm"><input type="checkbox" aria-describedby="{id}-audits-hint" bind:checked={audits} />Auditors</label>
    <p id="{id}-audits-hint" class="hint">The members read the audit log, the call records and all access settings.</p>
  </div>
  <div>
    <label class="flex items-center gap-2 text-sm"><input type="checkbox" aria-describedby="{id}-plans-hint" bind:checked={plans} />Planners</label>
    <p id="{id}-plans-hint" class="hint">The members export the setup and make dry runs of setup files.</p>
  </div>
</FormDialog>
