<script lang="ts">
  // Revokes a key with the keys that its user has created with it, and if asked with those of others.
  import { untrack } from "svelte";
  import { keys } from "$lib/access/api";
  import { path } from "$lib/api";
  import { moment, plural } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { KeptKeyReason, KeyInfo, KeyRevocation } from "$lib/types";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Pending from "../../components/Pending.svelte";

  let { revoked, onclose, onrevoked }: { revoked: KeyInfo; onclose: () => void; onrevoked: () => void } = $props();

  const REASONS: Record<KeptKeyReason, string> = {
    guessed: "only the name of its creator fits",
    earlier: "it was created earlier",
    in_use: "you are signed in with it",
    last_administrator: "it is the last administrator key that never expires",
  };
  const key = untrack(() => revoked);
  const plan = polled(() => null, (signal) => keys.revokeWithDescendants({ key: key.id, dry_run: true }, { signal }));
  const own = $derived(plan.data?.own ?? []);
  const isOther = ({ id }: KeyInfo) => id !== key.id && !own.some((other) => other.id === id);
  const ending = $derived((plan.data?.revoked ?? []).filter(isOther));
  const kept = $derived((plan.data?.kept ?? []).filter((other) => isOther(other.key)));
  let keepsOwn = $state(false);
  let endsDescendants = $state(false);

  // Whoever has not seen the list has decided nothing.
  const removal = $derived({ method: "DELETE", path: path`/keys/${key.id}`, query: { keep_descendants: own.length > 0 ? keepsOwn : undefined } } as const);
  const revocation = { method: "POST", path: "/key-revocations", body: { key: key.id } } as const;
  const done = untrack(() => onrevoked);

  function report(result?: KeyRevocation) {
    if (result) toasts.ok(`${plural(result.revoked.length, "key")} revoked`);
    const itself = result?.kept.find((other) => other.key.id === key.id);
    if (itself) toasts.failed(`${key.name} stays valid`, REASONS[itself.reason]);
    done();
  }
</script>

{#snippet descendant({ name, grant, user, role, created_at }: KeyInfo, reason?: KeptKeyReason)}
  <li class="px-3 py-1.5 break-words">
    <b class="font-medium">{name}</b>
    <span class="text-muted block text-xs">{[grant && `client from ${grant.site}`, user && `owner ${user}`, `role ${role}`, `created ${moment(created_at)}`].filter(Boolean).join(", ")}</span>
    {#if reason}<span class="text-warn block text-xs">Stays valid: {REASONS[reason]}.</span>{/if}
  </li>
{/snippet}

<ConfirmChange title="Revoke {key.name}" action="Revoke" typed={key.grant ? undefined : key.name} {onclose} request={endsDescendants ? revocation : removal} previewed={removal} ondone={report}>
  <p>{key.grant ? "The client loses access immediately. To connect again, it needs a new consent." : "Clients and browsers that use this key lose access immediately."}</p>
  {#if !plan.data}
    <Pending error={plan.error} what="keys that were created with it" again={plan.read} />
  {/if}
  {#if own.length > 0}
    <p>{keepsOwn ? "These were created with this key, and stay valid:" : "These were created with this key, and end with it:"}</p>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <div class="border-line max-h-56 overflow-y-auto rounded-lg border" role="region" aria-label="Keys of the same owner created with {key.name}" tabindex="0">
      <ul class="divide-line divide-y">
        {#each own as other (other.id)}{@render descendant(other)}{/each}
      </ul>
    </div>
    <label class="flex items-center gap-2"><input type="checkbox" bind:checked={keepsOwn} disabled={endsDescendants} />Keep them, because the key has not leaked</label>
  {/if}
  {#if ending.length + kept.length > 0}
    <p>These {own.length > 0 ? "also descend" : "descend"} from this key. They end only if you revoke them too:</p>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <div class="border-line max-h-56 overflow-y-auto rounded-lg border" role="region" aria-label="Keys created with {key.name}" tabindex="0">
      <ul class="divide-line divide-y">
        {#each ending as other (other.id)}{@render descendant(other)}{/each}
        {#each kept as other (other.key.id)}{@render descendant(other.key, other.reason)}{/each}
      </ul>
    </div>
    {#if ending.length > 0}
      <label class="flex items-center gap-2"><input type="checkbox" bind:checked={endsDescendants} disabled={keepsOwn} />Also revoke {kept.length > 0 ? `${ending.length} of these` : plural(ending.length, "listed key")}</label>
    {/if}
  {/if}
</ConfirmChange>
