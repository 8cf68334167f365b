<script lang="ts">
  // Creates a group, or changes the members and claims of one.
  import { untrack } from "svelte";
  import { groups, users } from "$lib/access/api";
  import { membershipChanges } from "$lib/access/groups";
  import { knownServers } from "$lib/access/known";
  import type { Group, User } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import ListField from "../../components/ListField.svelte";
  import Managed from "../../components/Managed.svelte";

  let { group, taken, known, onclose, onsaved }: { group: Group | null; taken: string[]; known: User[]; onclose: () => void; onsaved: () => void } = $props();

  const id = $props.id();
  const before = untrack(() => group);
  let name = $state(before?.name ?? "");
  let members = $state(untrack(() => known.filter((user) => before && user.groups?.includes(before.name)).map((user) => user.name)));
  let claims = $state(before?.claims ?? []);
  let owns = $state(before?.owns ?? []);
  let audits = $state(before?.audits ?? false);
  let plans = $state(before?.plans ?? false);
  let servers = $state.raw<string[]>([]);
  /** Whether the group exists while its members are still being added. */
  let isCreated = $state(false);

  void knownServers().then((found) => (servers = found));

  async function save() {
    try {
      if (!before && !isCreated && taken.includes(name.trim())) throw new Error(`The group ${name.trim()} already exists. Edit that group instead.`);
      const { name: saved } = await groups.put({ name: name.trim(), claims, owns, audits, plans });
      isCreated = true;
      // Another administrator may have changed users since the dialog was opened.
      for (const change of membershipChanges(saved, members, await users.list())) {
        await users.change(change.name, { groups: change.groups });
      }
      onclose();
    } finally {
      onsaved();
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
