<script lang="ts">
  // Who deployed what, and who else may.
  import { keys } from "$lib/access/api";
  import { moment } from "$lib/format";
  import { registry } from "$lib/registry";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { CreatedKey, ServerDetail } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import CopyBox from "../../components/CopyBox.svelte";
  import Problem from "../../components/Problem.svelte";
  import Table from "../../components/Table.svelte";

  let { server, onchanged }: { server: ServerDetail; onchanged: () => void } = $props();

  const id = $props.id();
  const deployments = $derived(server.operation.deployments ?? []);
  const ownersDeploy = $derived(server.operation.owners_deploy ?? false);
  const inUse = $derived(deployments.findIndex(({ code }) => code.slice(0, 8) === server.package?.version));
  const created = new Resource<CreatedKey>();
  let keyName = $derived(`deploy ${server.name}`);
  let isAsking = $state(false);

  async function changeGrant() {
    await registry.change(server.name, "Save", { owners_deploy: !ownersDeploy });
    onchanged();
  }

  function createKey(event: SubmitEvent) {
    event.preventDefault();
    void created.load(() => keys.add({ name: keyName.trim(), role: "user", scope: { deploy: { server: server.name } } }));
  }
</script>

<section class="panel" aria-label="Deploys">
  <div class="panel-head"><h2>Deploys</h2><code class="text-muted font-mono text-xs">troupe server deploy {server.name} FOLDER</code></div>
  <Table label="Last deploys">
    <thead><tr><th scope="col">Code</th><th scope="col">Version</th><th scope="col">By</th><th scope="col" class="num">Time</th></tr></thead>
    <tbody>
      {#each deployments as { code, version, by, at }, index (at)}
        <tr>
          <td><code class="font-mono text-xs">{code.slice(0, 8)}</code> {#if index === inUse}<span class="chip">in use</span>{/if}</td>
          <td>{version ?? "–"}</td>
          <td><bdi>{by}</bdi></td>
          <td class="num text-muted">{moment(at)}</td>
        </tr>
      {/each}
    </tbody>
  </Table>
  <div class="border-line space-y-3 border-t p-4 text-sm">
    <p class="flex flex-wrap items-center gap-3">
      The server's owners {ownersDeploy ? "may" : "may not"} deploy it.
      {#if session.may("admin")}<button type="button" class="btn btn-small" onclick={() => (isAsking = true)}>{ownersDeploy ? "Withdraw from owners" : "Let owners deploy"}</button>{/if}
    </p>
    {#if created.data}
      <p>In the CI, set TROUPE_KEY to this key. It can only deploy {server.name}, and Troupe does not show it again.</p>
      <CopyBox text={created.data.key} label="Copy key" />
    {:else if session.may("admin")}
      <form class="flex flex-wrap items-end gap-3" onsubmit={createKey}>
        <div><label class="label" for="{id}-name">Name of a key for a CI</label><input id="{id}-name" class="field" required maxlength="64" autocomplete="off" bind:value={keyName} /></div>
        <button type="submit" class="btn" disabled={created.loading}>Create deploy key</button>
      </form>
      {#if created.error}<Problem error={created.error} what="The key was not created" />{/if}
    {/if}
  </div>
</section>

{#if isAsking}
  <Confirm title="Deploys of {server.name}" action={ownersDeploy ? "Withdraw" : "Allow"} danger={false} onconfirm={changeGrant} onclose={() => (isAsking = false)}>
    <p>{ownersDeploy ? "The owners can no longer replace the server's code. Deploy keys stay valid." : "The owners can then replace the server's code, and so read its secrets, its data and what its callers send."}</p>
  </Confirm>
{/if}
