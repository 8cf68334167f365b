<script lang="ts">
  import { untrack } from "svelte";
  import { isLoopback } from "$lib/address";
  import { post } from "$lib/api";
  import { duration } from "$lib/format";
  import { Resource } from "$lib/resource.svelte";
  import type { Invitation, MemberStatus } from "$lib/types";
  import CopyBox from "../../../components/CopyBox.svelte";
  import Dialog from "../../../components/Dialog.svelte";
  import Loaded from "../../../components/Loaded.svelte";

  let { members, onclose }: { members: MemberStatus[]; onclose: () => void } = $props();

  const known = untrack(() => members.map(({ id }) => id));
  const address = $derived(members.find(({ is_self }) => is_self)?.cluster_address ?? "");
  const isLocal = $derived(isLoopback(`http://${address}`));
  const joined = $derived(members.find(({ id }) => !known.includes(id)));
  const invitation = new Resource<Invitation>();
  void invitation.load(() => post<Invitation>("/cluster/invitations"));
</script>

<Dialog title="Add a node" {onclose}>
  <Loaded resource={invitation}>
    {#snippet children({ join, expires_in_ms })}
      <div class="space-y-3 text-sm">
        {#if isLocal}
          <p class="bg-warn-soft text-warn rounded-lg px-3 py-2">Only nodes on this machine can join, because this node listens on {address}. For other machines, restart it with <code class="font-mono text-xs">--cluster-listen ADDRESS:7501</code>.</p>
          <p>Run this command on this machine, with an empty folder for DIR and a free PORT.</p>
        {:else}
          <p>Run this command on the new machine, with its address for ADDRESS. The machine must be able to reach {address}.</p>
        {/if}
        <CopyBox text="troupe up {isLocal ? '--data DIR --listen 127.0.0.1:PORT' : '--cluster-listen ADDRESS:7501'} --join {join}" label="Copy command" />
        <p class="text-muted">The command works once, within {duration(expires_in_ms)}. Treat it like a password: who has it can join the cluster and read all its secrets.</p>
        <p role="status" class={joined ? "text-ok font-medium" : "text-muted"}>{joined ? `${joined.name} has joined.` : "Waiting for the node …"}</p>
      </div>
    {/snippet}
  </Loaded>
  {#snippet footer()}<button type="button" class="btn" onclick={onclose}>Done</button>{/snippet}
</Dialog>
