<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";
  import UsersRound from "@lucide/svelte/icons/users-round";
  import { accessRules, groups, users } from "$lib/access/api";
  import { listText, ownList } from "$lib/access/server-lists";
  import { path } from "$lib/api";
  import { plural } from "$lib/format";
  import { followed } from "$lib/polled.svelte";
  import { param, setParams } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import type { Group } from "$lib/types";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Empty from "../../components/Empty.svelte";
  import Managed from "../../components/Managed.svelte";
  import MissingNames from "../../components/MissingNames.svelte";
  import Pending from "../../components/Pending.svelte";
  import RowMenu from "../../components/RowMenu.svelte";
  import Table from "../../components/Table.svelte";
  import GroupDialog from "./GroupDialog.svelte";
  import HistoryDialog from "./HistoryDialog.svelte";

  /** Members that a row names; the dialog shows all. */
  const NAMES = 8;
  const list = followed(async (signal) => {
    const [all, known, rules] = await Promise.all([users.list({ signal }), groups.list({ signal }), accessRules.list({ signal })]);
    return { users: all, groups: known, rules };
  });
  let adding = $state(false);
  let editing = $state.raw<Group | null>(null);
  let tracing = $state<string | null>(null);
  let removing = $state<string | null>(null);

  // Other pages link to the dialog of a group.
  $effect(() => {
    const linked = list.data?.groups.find((group) => group.name === param("edit"));
    if (!linked || !session.may("admin")) return;
    editing = linked;
    setParams({ edit: "" });
  });
</script>

<section class="panel" aria-label="Groups" aria-busy={list.loading && !list.data}>
  <div class="panel-head">
    <h2>Groups</h2>
    <p class="text-muted text-xs">Access rules and limits can apply to a group.</p>
    {#if session.may("admin")}<button type="button" class="btn btn-primary ml-auto" onclick={() => (adding = true)}><Plus class="size-4" aria-hidden="true" />Add group</button>{/if}
  </div>
  {#if !list.data}
    <Pending error={list.error} what="groups" again={list.read} />
  {:else if list.data.groups.length === 0}
    <Empty title="No groups yet" icon={UsersRound}>A group is a set of users, such as a department. Access rules and limits can apply to a group.</Empty>
  {:else}
    <Table label="Groups">
      <thead>
        <tr><th scope="col">Group</th><th scope="col">Members</th><th scope="col" class="hidden md:table-cell">Single sign-on groups</th><th scope="col"><span class="sr-only">Actions</span></th></tr>
      </thead>
      <tbody>
        {#each list.data.groups as group (group.name)}
          {const members = $derived(group.members)}
          {const servers = $derived(ownList(list.data.rules, `group:${group.name}`)?.except_servers)}
          <tr>
            <td class="min-w-40 font-medium break-words">
              {group.name} <Managed table="groups" name={group.name} />
              {#if servers}<span class="text-muted block text-xs font-normal">May use {listText(servers)}</span>{/if}
              {#if group.owns}<span class="text-muted block text-xs font-normal">Owns {group.owns.join(", ")}</span>{/if}
              {#if group.audits}<span class="text-muted block text-xs font-normal">Auditors</span>{/if}
              {#if group.plans}<span class="text-muted block text-xs font-normal">Planners</span>{/if}
              <MissingNames table="groups" name={group.name} />
            </td>
            <td class="w-full">
              {#if members.length === 0}
                <span class="text-faint">none</span>
              {:else}
                <span class="sr-only">{plural(members.length, "member")}:</span>
                {members.slice(0, NAMES).join(", ")}
                {#if members.length > NAMES}<span class="text-muted">and {members.length - NAMES} more</span>{/if}
              {/if}
            </td>
            <td class="text-muted hidden md:table-cell">{group.claims?.join(", ") || "–"}</td>
            <td class="text-right whitespace-nowrap">
              {#if session.may("admin")}
                <RowMenu name={group.name} actions={{ Edit: () => (editing = group), History: () => (tracing = group.name), Remove: () => (removing = group.name) }} />
              {:else}
                <button type="button" class="btn btn-small" aria-label="History of {group.name}" onclick={() => (tracing = group.name)}>History</button>
              {/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
  {/if}
</section>

{#if adding || editing}
  <GroupDialog group={editing} known={list.data?.users ?? []} rules={list.data?.rules ?? []} onclose={() => ((adding = false), (editing = null))} onsaved={list.read} />
{/if}
{#if tracing}<HistoryDialog name={tracing} object="groups/{tracing}" onclose={() => (tracing = null)} />{/if}
{#if removing}
  {const name = $derived(removing)}
  <ConfirmChange title="Remove {name}" action="Remove" request={{ method: "DELETE", path: path`/groups/${name}` }} isGuarded done="{name} removed" ondone={list.read} onclose={() => (removing = null)}>
    <Managed table="groups" {name} warns />
    <p>First remove all access rules and limits that name this group. The members keep their user accounts.</p>
  </ConfirmChange>
{/if}
