<script lang="ts">
  // Takes a server back to its last definition that worked.
  import { untrack } from "svelte";
  import { getTagged, path } from "$lib/api";
  import { isOutdated, write } from "$lib/changes/write";
  import { moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { checkedPatch, registry } from "$lib/registry";
  import { toasts } from "$lib/toasts.svelte";
  import type { MissingValue, MissingValueKind, ServerPatch } from "$lib/types";
  import FieldChanges from "../../components/FieldChanges.svelte";
  import FormDialog from "../../components/FormDialog.svelte";
  import Managed from "../../components/Managed.svelte";
  import Pending from "../../components/Pending.svelte";
  import UpgradeDialog from "../catalog/UpgradeDialog.svelte";

  let { name, onclose, ondone }: { name: string; onclose: () => void; ondone: () => void } = $props();

  const KINDS: Record<Exclude<MissingValueKind, "document">, string> = { env: "Environment variable", header: "Header", secret: "Secret" };
  const id = $props.id();
  const server = untrack(() => name);
  // The ETag comes first: the patch fits only the definition that it was made for.
  const plan = polled(() => null, async (signal) => ({ etag: (await getTagged(path`/servers/${server}`, { signal })).etag, former: await registry.former(server, { signal }) }));
  const former = $derived(plan.data?.former);
  const lacksDocument = $derived(former?.missing.some(({ kind }) => kind === "document") ?? false);
  let values = $state<Record<string, string>>({});

  const keyOf = ({ kind, name }: MissingValue) => `${kind} ${name}`;

  async function revert() {
    if (!former) return;
    const [{ patch, missing }, etag, done, close] = [former, plan.data?.etag, ondone, onclose];
    const entered = (wanted: MissingValueKind) => missing.filter(({ kind }) => kind === wanted).map((value) => [value.name, values[keyOf(value)] ?? ""] as const);
    const body = { ...patch } as ServerPatch;
    for (const [name, value] of entered("env")) body.env = { ...body.env, [name]: value };
    for (const [name, value] of entered("header")) body.headers = { ...body.headers, [name]: value };
    for (const [name, value] of entered("secret")) body.missing_secrets = { ...body.missing_secrets, [name]: value };
    try {
      await write({ subject: `server ${server}`, action: "Revert", request: checkedPatch(server, body), etag });
    } catch (error) {
      plan.read();
      throw isOutdated(error) ? new Error("Another change was saved after you opened this dialog. Check the differences, and confirm again.") : error;
    }
    toasts.ok(`${server} has its former definition`);
    done();
    close();
  }
</script>

{#if former?.is_package_change}
  <UpgradeDialog name={server} undo {onclose} {ondone} />
{:else}
  <FormDialog title="Revert {server}" action="Revert" working="Reverting …" wide disabled={!former || lacksDocument || plan.loading} onsubmit={revert} {onclose}>
    <Managed table="servers" name={server} warns />
    {#if !plan.data}
      <Pending error={plan.error} what="former definition" again={plan.read} />
    {:else if !former}
      <p class="text-sm">This server has no former definition.</p>
    {:else}
      <p class="text-sm">The server goes back to its last definition that worked, which was replaced on {moment(former.replaced_at)}:</p>
      <div class="bg-sunken border-line space-y-1 rounded-lg border p-3 empty:hidden"><FieldChanges changes={former.changes} /></div>
      {#each former.missing as value, index (keyOf(value))}
        {#if value.kind === "document"}
          <p class="bg-warn-soft border-warn/40 rounded-lg border p-3 text-sm">Troupe no longer has the former OpenAPI document or gRPC descriptors. To go back, give them again under Edit.</p>
        {:else}
          <div>
            <label class="label" for="{id}-{index}">{KINDS[value.kind]} {value.name}</label>
            <input id="{id}-{index}" class="field font-mono text-xs" type="password" required autocomplete="new-password" aria-describedby="{id}-{index}-hint" bind:value={values[keyOf(value)]} />
            <p id="{id}-{index}-hint" class="hint">Troupe has deleted the former value. Enter it again.</p>
          </div>
        {/if}
      {/each}
    {/if}
  </FormDialog>
{/if}
