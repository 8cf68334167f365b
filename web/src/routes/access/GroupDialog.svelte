<script lang="ts">
  // Creates a group, or changes the members, claims and servers of one.
  import { untrack } from "svelte";
  import { knownServers } from "$lib/access/known";
  import { callersOfUser, type ChosenServers, listRule, listsFor, ownList } from "$lib/access/server-lists";
  import { path } from "$lib/api";
  import { changedFields } from "$lib/changes/merge";
  import { readFields, write } from "$lib/changes/write";
  import type { AccessRule, Group, GroupDetail, ListedUser, NewGroup } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import ListField from "../../components/ListField.svelte";
  import Managed from "../../components/Managed.svelte";
  import ServerChoice from "./ServerChoice.svelte";

  type Props = { group: Group | null; known: ListedUser[]; rules: AccessRule[]; onclose: () => void; onsaved: () => void };
  let { group, known, rules, onclose, onsaved }: Props = $props();

  const id = $props.id();
  const before = untrack(() => group);
  let name = $state(before?.name ?? "");
  let members = $state(untrack(() => known.filter((user) => before && user.groups?.includes(before.name)).map((user) => user.name)));
  let claims = $state(before?.claims ?? []);
  let owns = $state(before?.owns ?? []);
  let audits = $state(before?.audits ?? false);
  let plans = $state(before?.plans ?? false);
  let servers = $state.raw<string[]>([]);
  const stored = untrack(() => (before ? ownList(rules, `group:${before.name}`) : undefined));
  let chosen = $state.raw<ChosenServers>(stored?.except_servers ?? null);
  let shownWarnings = $state.raw<string[]>([]);
  const others = $derived.by(() => {
    const people = known.filter((user) => members.includes(user.name) || user.member_of.includes(name));
    const callers = ["everyone", `group:${name}`, ...people.flatMap((user) => callersOfUser(user.name, user.role, user.member_of))];
    return listsFor(rules, callers).filter((list) => list.id !== stored?.id);
  });

  void knownServers().then((found) => (servers = found));

  type Fields = { members: string[]; claims: string[]; owns: string[]; audits: boolean; plans: boolean; only_servers: ChosenServers };
  const NO_GROUP: Fields = { members: [], claims: [], owns: [], audits: false, plans: false, only_servers: null };
  const entered = (): Fields => $state.snapshot({ members, claims, owns, audits, plans, only_servers: chosen });
  const loaded = entered();

  function fieldsOf({ named_members, claims = [], owns = [], audits = false, plans = false, only_servers }: GroupDetail): Fields {
    return { members: named_members, claims, owns, audits, plans, only_servers: only_servers ?? null };
  }

  async function save() {
    const [group, done, close] = [name.trim(), onsaved, onclose];
    const request = (wanted: Fields, present = NO_GROUP) => {
      const { members: _, ...changed } = changedFields(present, wanted);
      const without = (names: string[], others: string[]) => names.filter((name) => !others.includes(name));
      const body: NewGroup = { name: group, ...changed, join: without(wanted.members, present.members), leave: without(present.members, wanted.members) };
      return { method: "POST", path: "/groups", body } as const;
    };
    const common = { subject: `group ${group}`, shownWarnings };
    if (before) {
      await write({
        ...common,
        loaded,
        edited: entered(),
        read: readFields(path`/groups/${group}`, fieldsOf),
        request,
        restore: request,
        labels: { only_servers: "Servers" },
        show: (_, value) => (value === null ? "all servers" : undefined),
      });
    } else {
      await write({ ...common, action: "Add", request: request(entered()), isNew: true });
    }
    done();
    close();
  }
</script>

<FormDialog title={before ? `Edit ${before.name}` : "Add group"} {onclose} action={before ? "Save" : "Add"} disabled={name.trim() === ""} onsubmit={save}>
  <Managed table="groups" name={before?.name} warns />
  {#if !before}
    <div>
      <label class="label" for="{id}-name">Name</label>
      <input id="{id}-name" class="field" required maxlength="64" autocomplete="off" placeholder="sales" bind:value={name} />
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
