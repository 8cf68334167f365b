<script lang="ts">
  import Lock from "@lucide/svelte/icons/lock";
  import Plus from "@lucide/svelte/icons/plus";
  import { readAll } from "$lib/access/api";
  import { path } from "$lib/api";
  import { moment } from "$lib/format";
  import { followed } from "$lib/polled.svelte";
  import type { SecretInfo } from "$lib/types";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Empty from "../../components/Empty.svelte";
  import Pending from "../../components/Pending.svelte";
  import RowMenu from "../../components/RowMenu.svelte";
  import Table from "../../components/Table.svelte";
  import SecretDialog from "./SecretDialog.svelte";
  import SecretSources from "./SecretSources.svelte";

  const secrets = followed((signal) => readAll<SecretInfo>("/secrets", { signal }));
  /** Without a name for a new secret. */
  let setting = $state<{ name?: string } | null>(null);
  let removing = $state<string | null>(null);
</script>

<section class="panel" aria-label="Secrets">
  <div class="panel-head">
    <h2>Secrets</h2>
    <p class="text-muted text-xs">Secrets are stored encrypted and never shown again. To use a secret in the settings of a server, write <code class="font-mono">{"${secret:NAME}"}</code>.</p>
    <button type="button" class="btn btn-primary ml-auto" onclick={() => (setting = {})}><Plus class="size-4" aria-hidden="true" />Add secret</button>
  </div>
  {#if !secrets.data}
    <Pending error={secrets.error} what="secrets" again={secrets.read} />
  {:else if secrets.data.length === 0}
    <Empty title="No secrets yet" icon={Lock}>Add passwords and tokens here, and refer to them by name in the settings of servers.</Empty>
  {:else}
    <Table label="Secrets">
      <thead><tr><th scope="col">Name</th><th scope="col">Used by</th><th scope="col" class="num">Last changed</th><th scope="col" class="num">Last used</th><th scope="col"><span class="sr-only">Actions</span></th></tr></thead>
      <tbody>
        {#each secrets.data as secret (secret.name)}
          <tr>
            <td class="font-mono text-xs">{secret.name}</td>
            <td class="text-muted text-xs">{secret.used_by?.join(", ") || "–"}</td>
            <td class="num text-muted whitespace-nowrap">{moment(secret.updated_at)}</td>
            <td class="num text-muted whitespace-nowrap">{moment(secret.last_used_at, { absent: "never" })}</td>
            <td class="text-right whitespace-nowrap">
              <RowMenu name={secret.name} actions={{ Replace: () => (setting = { name: secret.name }), Remove: () => (removing = secret.name) }} />
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
  {/if}
</section>

<SecretSources />

{#if setting}<SecretDialog title={setting.name ? `Replace ${setting.name}` : "Add secret"} name={setting.name} onclose={() => (setting = null)} onsaved={secrets.read} />{/if}
{#if removing}
  {const name = $derived(removing)}
  <ConfirmChange title="Remove {name}" action="Remove" typed={name} request={{ method: "DELETE", path: path`/secrets/${name}` }} ondone={secrets.read} onclose={() => (removing = null)}>
    <p>Servers, models, guards and catalogues that use this secret stop working until you add the secret again.</p>
  </ConfirmChange>
{/if}
