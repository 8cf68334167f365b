<script lang="ts">
  import EllipsisVertical from "@lucide/svelte/icons/ellipsis-vertical";
  import { path } from "$lib/api";
  import type { ChangeRequest } from "$lib/changes/write";
  import { count } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import type { MemberCommand, MemberStatus } from "$lib/types";
  import ConfirmChange from "../../../components/ConfirmChange.svelte";
  import Menu from "../../../components/Menu.svelte";

  let { member, ondone, hasDrainButton = false }: { member: MemberStatus; ondone: () => void; hasDrainButton?: boolean } = $props();

  type Action = { text: string; does: string; done: string; request: (member: MemberStatus) => ChangeRequest };

  const command = (name: MemberCommand) => (member: MemberStatus) => ({ method: "POST", path: path`/cluster/members/${member.id}/${name}`, body: { confirm: member.name } }) as const;
  const DRAIN: Action = { text: "Drain", does: "The node moves its server processes, conversations and sessions to other nodes. Running calls finish where they are. Nothing is placed on the node until you undrain or restart it, but it still answers requests. If servers cannot leave the node, the drain fails and names them: keep the machine running until you have moved them.", done: "is drained. Switch it off when its running calls have ended", request: command("drain") };
  const UNDRAIN: Action = { text: "Undrain", does: "The node accepts server processes, conversations and sessions again.", done: "accepts work again", request: command("undrain") };
  const PROMOTE: Action = { text: "Promote", does: "The node becomes a voter. Each write needs a majority of the voters.", done: "is now a voter", request: command("promote") };
  const DEMOTE: Action = { text: "Demote", does: "The node becomes a learner: it receives all writes and has no vote.", done: "is now a learner", request: command("demote") };
  const REMOVE: Action = {
    text: "Remove",
    does: "The node leaves the cluster and can rejoin only with an empty data folder. The old data folder still contains the secrets of the cluster. If you no longer control the machine, create a new cluster.",
    done: "removed",
    request: (member) => ({ method: "DELETE", path: path`/cluster/members/${member.id}`, query: { confirm: member.name } }),
  };
  const DRILL: Action = {
    text: "Drill",
    does: "The process of the node is killed, as in a crash. Its running calls are repeated where that is safe, and lost otherwise. The report appears under “Last failovers”. Start the node again afterwards, unless a service manager does that.",
    done: "is ending",
    request: command("drill"),
  };

  let confirming = $state.raw<Action | null>(null);
  const drain = $derived(member.state === "draining" ? UNDRAIN : DRAIN);
  const actions = $derived([...(hasDrainButton ? [] : [drain]), member.role === "voter" ? DEMOTE : PROMOTE, ...(member.state === "up" ? [DRILL] : []), ...(session.may("admin") ? [REMOVE] : [])]);
</script>

{#if hasDrainButton}<button type="button" class="btn btn-small" onclick={() => (confirming = drain)}>{drain.text}</button>{/if}
<Menu label="Actions for {member.name}">
  {#snippet trigger()}<EllipsisVertical class="size-4" aria-hidden="true" />{/snippet}
  {#snippet children(done)}
    {#each actions as action (action.text)}
      <button
        type="button"
        class={["btn btn-quiet w-full justify-start", action === REMOVE && "text-bad"]}
        onclick={() => {
          done();
          confirming = action;
        }}>{action.text}</button
      >
    {/each}
  {/snippet}
</Menu>
{#if confirming}
  {const action = $derived(confirming)}
  <ConfirmChange
    title="{action.text} {member.name}"
    action={action.text}
    typed={member.name}
    danger={action !== UNDRAIN && action !== PROMOTE}
    onclose={() => (confirming = null)}
    request={action.request(member)}
    done="{member.name} {action === DRAIN && member.state === 'down' ? 'is down, so no work was moved' : action.done}"
    {ondone}
  >
    <p>{action.does}</p>
    {#if member.placed && [DRAIN, DRILL, REMOVE].includes(action)}<p class="text-warn font-medium">Server processes, health checks, conversations and sessions that move to other nodes: {count(member.placed)}.</p>{/if}
    {#if action === REMOVE && member.state === "down" && member.servers?.length}
      <p class="text-warn font-medium">These servers are still on the node: {member.servers.join(", ")}. After the removal, they lack the files that only this node has.</p>
    {/if}
    <p class="text-muted text-xs">This action is recorded in the audit log.</p>
  </ConfirmChange>
{/if}
