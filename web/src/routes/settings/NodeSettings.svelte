<script lang="ts">
  // The settings that must be equal on all nodes, those that differ first.
  import { get } from "$lib/api";
  import { manualHref } from "$lib/manual/addresses";
  import { Resource } from "$lib/resource.svelte";
  import type { SharedSettings } from "$lib/types";
  import Loaded from "../../components/Loaded.svelte";
  import Table from "../../components/Table.svelte";

  const shared = new Resource<SharedSettings>();
  void shared.load((signal) => get<SharedSettings>("/cluster/settings", undefined, { signal }));
</script>

<p class="text-muted text-sm">
  These <a class="link" href={manualHref("reference/settings")}>settings</a> must be equal on all nodes. To change one, edit the file cluster.toml of each node, and restart the node.
</p>
<Loaded resource={shared}>
  {#snippet children({ settings, unanswered })}
    {#if unanswered.length > 0}<p class="text-warn text-sm">These nodes did not respond or run another release, and are not compared: {unanswered.join(", ")}</p>{/if}
    <div class="panel">
      <Table label="Settings of the nodes">
        <thead><tr><th scope="col">Setting</th><th scope="col">Value</th></tr></thead>
        <tbody>
          {#each settings.toSorted((one, other) => Number(other.differs) - Number(one.differs)) as { name, values, differs } (name)}
            <tr>
              <td class="font-mono text-xs wrap-anywhere">{name}</td>
              <td class="text-xs wrap-anywhere">
                {#if differs}
                  <p class="text-bad font-medium">The nodes differ</p>
                  {#each Object.entries(values) as [node, value] (node)}<p>{node}: <code class="font-mono">{value}</code></p>{/each}
                {:else}
                  <code class="font-mono">{Object.values(values)[0]}</code>
                {/if}
              </td>
            </tr>
          {/each}
        </tbody>
      </Table>
    </div>
  {/snippet}
</Loaded>
