<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";
  import { get } from "$lib/api";
  import { watchEvents } from "$lib/console/history.svelte";
  import { count, duration, micros, moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { addsFromAddress } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import type { ClusterStatus } from "$lib/types";
  import Loaded from "../../../components/Loaded.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";
  import Table from "../../../components/Table.svelte";
  import EventList from "../EventList.svelte";
  import ClusterMap from "../map/ClusterMap.svelte";
  import Backups from "./Backups.svelte";
  import InviteNode from "./InviteNode.svelte";
  import NodeActions from "./NodeActions.svelte";

  const status = polled(2_000, (signal) => get<ClusterStatus>("/cluster", undefined, { signal }));
  const members = $derived(status.data?.members ?? []);
  const hasLabels = $derived(members.some((member) => member.zone || member.labels?.length));
  const failovers = watchEvents(() => ({ kind: "failover", subject: "", until: "", limit: 3 }));
  let isInviting = $state(false);
</script>

<ClusterMap />
{#if failovers.data?.items.length}
  <section class="panel" aria-label="Last failovers" aria-live="polite"><div class="panel-head"><h2>Last failovers</h2></div><EventList events={failovers.data.items} /></section>
{/if}
<Loaded resource={status}>
  <section class="panel" aria-label="Members">
    <div class="panel-head">
      <h2>Members</h2>
      {#if !status.data?.has_quorum}<span class="text-bad text-xs font-medium">majority unreachable</span>{/if}
      {#if session.may("admin")}<button type="button" class="btn btn-primary ml-auto" onclick={() => (isInviting = true)} {@attach addsFromAddress("node")}><Plus class="size-4" aria-hidden="true" />Add a node</button>{/if}
    </div>
    <Table label="Nodes">
      <thead>
        <tr>
          <th scope="col">Node</th><th scope="col">Status</th><th scope="col">Role</th>{#if hasLabels}<th scope="col">Zone</th><th scope="col">Labels</th>{/if}<th scope="col" class="num" title="Number of server processes, health checks, conversations and sessions that the cluster runs on the node">Placed actors</th><th scope="col">Connection</th><th scope="col" class="num">Round trip</th>
          <th scope="col" class="num">Clock skew</th><th scope="col">Address</th><th scope="col">Version</th><th scope="col" class="num">Joined</th><th scope="col"><span class="sr-only">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each members as member (member.id)}
          <tr>
            <td>
              <a class="link font-medium" href="#/console/nodes/{member.name}">{member.name}</a>
              {#if member.is_self}<span class="text-muted block text-xs whitespace-nowrap">this node</span>{/if}
            </td>
            <td><StatusBadge status={member.is_drained ? "drained" : member.state} bare /></td>
            <td><span class="chip">{member.is_leader ? "leader" : member.role}</span></td>
            {#if hasLabels}
              <td class="whitespace-nowrap">{member.zone ?? "–"}</td>
              <td>{member.labels?.join(", ") || "–"}</td>
            {/if}
            <td class="num">{count(member.placed)}</td>
            <td>{#if member.link}<StatusBadge status={member.link.state} bare detail={member.link.last_error} />{:else}<span class="text-faint">–</span>{/if}</td>
            <td class="num whitespace-nowrap">{micros(member.link?.round_trip_us)}</td>
            <td class="num whitespace-nowrap">{member.link?.clock_skew_ms == null ? "–" : duration(member.link.clock_skew_ms)}</td>
            <td class="font-mono text-xs whitespace-nowrap">{member.edge_address || "–"}<span class="text-faint block">{member.cluster_address || "–"}</span></td>
            <td class="text-muted whitespace-nowrap">{member.version}</td>
            <td class="num text-muted whitespace-nowrap">{moment(member.joined_at)}</td>
            <td>{#if members.length > 1}<NodeActions {member} ondone={status.read} />{/if}</td>
          </tr>
        {/each}
      </tbody>
    </Table>
  </section>
</Loaded>
<Backups />
{#if isInviting}<InviteNode {members} onclose={() => (isInviting = false)} />{/if}
