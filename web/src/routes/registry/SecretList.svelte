<script lang="ts">
  import Lock from "@lucide/svelte/icons/lock";
  import Plus from "@lucide/svelte/icons/plus";
  import { readAll } from "$lib/access/api";
  import { del, path, put } from "$lib/api";
  import { now } from "$lib/clock.svelte";
  import { ago } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { SecretInfo } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import Empty from "../../components/Empty.svelte";
  import FormDialog from "../../components/FormDialog.svelte";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";
  import Table from "../../components/Table.svelte";
  import SecretSources from "./SecretSources.svelte";

  const id = $props.id();
  const secrets = polled(() => null, (signal) => readAll<SecretInfo>("/secrets", { signal }));
  let setting = $state<{ name: string; known: boolean } | null>(null);
  let value = $state("");
  let removing = $state<string | null>(null);

  function close() {
    setting = null;
    value = "";
  }
  async function save() {
    if (!setting) return;
    const { name, known } = setting;
    if (!known && secrets.data?.some((secret) => secret.name === name)) throw new Error(`The secret ${name} already exists. Choose another name, or replace that secret.`);
    const saved = await put<SecretInfo>(path`/secrets/${name}`, { value });
    const restarting = saved.restarted?.length ? `. Servers that restart with the new value: ${saved.restarted.join(", ")}` : "";
    toasts.ok(`${name} saved${restarting}`);
    close();
    secrets.read();
  }
</script>

<section class="panel" aria-label="Secrets">
  <div class="panel-head">
    <h2>Secrets</h2>
    <p class="text-muted text-xs">Secrets are stored encrypted and never shown again. To use a secret in the settings of a server, write <code class="font-mono">{"${secret:NAME}"}</code>.</p>
    <button type="button" class="btn btn-primary ml-auto" onclick={() => (setting = { name: "", known: false })}><Plus class="size-4" aria-hidden="true" />Add secret</button>
  </div>
  {#if secrets.error}
    <div class="p-4"><Problem error={secrets.error} again={secrets.read} /></div>
  {:else if !secrets.data}
    <Loading />
  {:else if secrets.data.length === 0}
    <Empty title="No secrets yet" icon={Lock}>Add passwords and tokens here, and refer to them by name in the settings of servers.</Empty>
  {:else}
    <Table label="Secrets">
      <thead><tr><th scope="col">Name</th><th scope="col">Used by</th><th scope="col" class="num">Last changed</th><th scope="col" class="num">Last used</th><th scope="col"><span class="sr-only">Actions</span></th></tr></thead>
      <tbody>
        {#each secrets.data as secret (secret.name)}
          <tr>
            <td class="font-mono text-xs">{secret.name}</td>
            <td class="text-muted text-xs">{secret.used_by.join(", ") || "–"}</td>
            <td class="num text-muted whitespace-nowrap">{ago(secret.updated_at, now())}</td>
            <td class="num text-muted whitespace-nowrap">{ago(secret.last_used_at, now())}</td>
            <td class="text-right whitespace-nowrap">
              <button type="button" class="btn btn-small" aria-label="Replace {secret.name}" onclick={() => (setting = { name: secret.name, known: true })}>Replace</button>
              <button type="button" class="btn btn-small btn-danger" aria-label="Remove {secret.name}" onclick={() => (removing = secret.name)}>Remove</button>
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
  {/if}
</section>

<SecretSources />

{#if setting}
  <FormDialog title={setting.known ? `Replace ${setting.name}` : "Add secret"} onclose={close} action="Save" disabled={value === ""} onsubmit={save}>
    {#if !setting.known}
      <div>
        <label class="label" for="{id}-name">Name</label>
        <input id="{id}-name" class="field font-mono" required pattern="[A-Za-z0-9][A-Za-z0-9._\/\-]*" title="Letters, digits and . _ / - (begin with a letter or digit)" maxlength="200" placeholder="github-token" autocomplete="off" spellcheck="false" bind:value={setting.name} />
      </div>
    {/if}
    <div>
      <label class="label" for="{id}-value">Value</label>
      <input id="{id}-value" class="field font-mono" type="password" required autocomplete="new-password" bind:value />
      <p class="hint">Troupe stores the value encrypted. The browser does not keep the value.</p>
    </div>
  </FormDialog>
{/if}
{#if removing}
  {@const name = removing}
  <Confirm
    title="Remove {name}"
    action="Remove"
    typed={name}
    onclose={() => (removing = null)}
    onconfirm={async () => {
      await del(path`/secrets/${name}`);
      secrets.read();
    }}
  >
    <p>Servers that use this secret stop working until you add the secret again.</p>
  </Confirm>
{/if}
