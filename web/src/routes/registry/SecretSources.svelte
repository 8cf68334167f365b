<script lang="ts">
  // Sources of secrets outside of Troupe, as cluster.toml defines them. Without any, nothing is shown.
  import { get } from "$lib/api";
  import { polled } from "$lib/polled.svelte";
  import type { Page, SecretSourceInfo } from "$lib/types";
  import Problem from "../../components/Problem.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Table from "../../components/Table.svelte";

  const sources = polled(() => null, (signal) => get<Page<SecretSourceInfo>>("/secret-sources", {}, { signal }));
</script>

{#if sources.error}
  <div class="mt-4"><Problem error={sources.error} what="The secret sources could not be loaded" again={sources.read} /></div>
{:else if sources.data?.items.length}
  <section class="panel mt-4" aria-label="Secret sources">
    <div class="panel-head">
      <h2>Secret sources</h2>
      <p class="text-muted text-xs">Secrets that are stored outside Troupe. To use such a secret in the settings of a server, write <code class="font-mono">{"${secret:SOURCE:PATH#FIELD}"}</code>.</p>
    </div>
    <Table label="Secret sources">
      <thead><tr><th scope="col">Source</th><th scope="col">Status</th><th scope="col">Location</th><th scope="col">Allowed paths</th><th scope="col">Used by</th></tr></thead>
      <tbody>
        {#each sources.data.items as source (source.name)}
          <tr>
            <td class="font-mono text-xs">{source.name}</td>
            <td>
              <StatusBadge status={source.available ? "online" : "offline"} />
              {#if source.error}<p class="text-muted mt-1 text-xs break-words">{source.error}</p>{/if}
            </td>
            <td class="font-mono text-xs">{source.location ?? "environment variables"}</td>
            <td class="font-mono text-xs">{source.paths.join(", ")}</td>
            <td class="text-muted text-xs">{source.used_by?.join(", ") || "–"}</td>
          </tr>
        {/each}
      </tbody>
    </Table>
  </section>
{/if}
