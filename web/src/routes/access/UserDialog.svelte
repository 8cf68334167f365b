<script lang="ts">
  // Adds a user, or changes the role, the groups and the end date of one.
  import { untrack } from "svelte";
  import { users } from "$lib/access/api";
  import { dateOf, endOfDay, lastDayOf } from "$lib/access/keys";
  import { callersOfUser, type ChosenServers, listsFor } from "$lib/access/server-lists";
  import { path } from "$lib/api";
  import { changedFields } from "$lib/changes/merge";
  import { readFields, write } from "$lib/changes/write";
  import { moment } from "$lib/format";
  import type { AccessRule, Role, User, UserKind } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import ListField from "../../components/ListField.svelte";
  import Managed from "../../components/Managed.svelte";
  import { ROLES } from "./roles";
  import ServerChoice from "./ServerChoice.svelte";

  let {
    user,
    groups,
    rules,
    onclose,
    onsaved,
  }: {
    user: User | null;
    groups: string[];
    rules: AccessRule[];
    onclose: () => void;
    /** `added` is the new user. */
    onsaved: (added?: User) => void;
  } = $props();

  const KINDS: Record<UserKind, string> = { person: "Person", program: "Program, such as an agent or a script" };
  const id = $props.id();
  const before = untrack(() => user);
  let name = $state(before?.name ?? "");
  let kind = $state<UserKind>(before?.kind ?? "person");
  let role = $state<Role>(before?.role ?? "user");
  let joined = $state(before?.groups ?? []);
  let servers = $state.raw<ChosenServers>(null);
  const lastDayBefore = lastDayOf(before?.expires_at);
  let lastDay = $state(lastDayBefore);

  const fieldsOf = ({ role, groups = [], expires_at = null }: User) => ({ role, groups, expires_at });

  async function save() {
    const [done, close] = [onsaved, onclose];
    // An unchanged day keeps its time.
    const end = lastDay === lastDayBefore ? before?.expires_at : lastDay && endOfDay(lastDay);
    const edited = { role, groups: [...joined], expires_at: end || null };
    if (before) {
      const address = path`/users/${before.name}`;
      await write({
        subject: `user ${before.name}`,
        loaded: fieldsOf(before),
        edited,
        read: readFields(address, fieldsOf),
        request: (wanted, present) => ({ method: "PATCH", path: address, body: changedFields(present, wanted) }),
        labels: { expires_at: "End date" },
        show: ([field], value) => (field === "expires_at" ? moment(value as string | null, { absent: "none" }) : undefined),
      });
      done();
    } else {
      done(await users.add({ name: name.trim(), kind, ...edited, ...(servers && { only_servers: servers }) }));
    }
    close();
  }
</script>

<FormDialog title={before ? `Edit ${before.name}` : "Add user"} {onclose} action={before ? "Save" : "Add"} disabled={name.trim() === ""} onsubmit={save}>
  <Managed table="users" name={before?.name} warns />
  {#if !before}
    <div>
      <label class="label" for="{id}-name">Name</label>
      <input id="{id}-name" class="field" required maxlength="64" autocomplete="off" placeholder="ada" bind:value={name} />
    </div>
    <div>
      <label class="label" for="{id}-kind">User type</label>
      <select id="{id}-kind" class="field" bind:value={kind}>{#each Object.entries(KINDS) as [value, text] (value)}<option {value}>{text}</option>{/each}</select>
    </div>
  {/if}
  <div>
    <label class="label" for="{id}-role">Role</label>
    <select id="{id}-role" class="field" aria-describedby="{id}-role-hint" bind:value={role}>{#each Object.entries(ROLES) as [value, text] (value)}<option {value}>{text}</option>{/each}</select>
    <p id="{id}-role-hint" class="hint">The user's keys cannot have a higher role.</p>
  </div>
  <ListField label="Groups" bind:values={joined} known={groups} placeholder="Add a group" hint={groups.length === 0 ? "No group exists yet. Create groups on the Groups page." : undefined} />
  {#if !before}<ServerChoice bind:chosen={servers} others={listsFor(rules, callersOfUser(name.trim(), role, joined))} />{/if}
  <div>
    <label class="label" for="{id}-day">End date</label>
    <input id="{id}-day" class="field" type="date" min={lastDay === lastDayBefore && lastDay ? undefined : dateOf(Date.now())} max="9999-12-29" aria-describedby="{id}-day-hint" bind:value={lastDay} />
    <p id="{id}-day-hint" class="hint">Optional. Access lasts until the end of this day in your time zone. Then the user's keys, clients and sessions are refused.</p>
  </div>
</FormDialog>
