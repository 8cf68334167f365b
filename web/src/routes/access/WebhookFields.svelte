<script lang="ts">
  // The address of a guard's webhook, the secret that signs requests, and what happens without a response.
  import { del, path, ProblemError, wasAborted } from "$lib/api";
  import { guards } from "$lib/guards/api";
  import type { GuardDraft } from "$lib/guards/guards";
  import { registry } from "$lib/registry";

  let { draft = $bindable() }: { draft: GuardDraft } = $props();

  /** No name of a secret. */
  const NEW = "+";
  const id = $props.id();
  let names = $state.raw<string[]>([]);
  let value = $state("");
  const choices = $derived([...new Set([...names, draft.secret])].filter((name) => name !== "" && name !== NEW));

  void guards.secrets().then(
    (found) => (names = found),
    () => {}, // the current secret stays
  );

  /** Saves a guard with its secret. A new secret replaces none, and stays only if the guard is saved. */
  export async function withSecret(guard: string, save: (secret: string) => Promise<unknown>): Promise<unknown> {
    if (draft.secret !== NEW) return save(draft.secret);
    let name = `guard/${guard}`;
    for (let number = 2; names.includes(name); number++) name = `guard/${guard}-${number}`;
    await registry.setSecret(name, value, true);
    try {
      return await save(name);
    } catch (error) {
      // Without a response, the guard may have been saved.
      const isRefused = wasAborted(error) || (error instanceof ProblemError && error.status >= 400 && error.status < 500);
      if (isRefused) await del(path`/secrets/${name}`);
      else names = [...names, name];
      throw error;
    }
  }
</script>

<div>
  <label class="label" for="{id}-url">URL</label>
  <input id="{id}-url" class="field font-mono text-xs" type="url" required pattern="https?://.+" title="An http or https URL" autocomplete="off" spellcheck="false" placeholder="https://checks.example.com/calls" bind:value={draft.url} />
</div>
<div class="grid items-start gap-4 sm:grid-cols-2">
  <div>
    <label class="label" for="{id}-secret">Signature</label>
    <select id="{id}-secret" class="field" aria-describedby="{id}-secret-hint" bind:value={draft.secret}>
      <option value="">No signature</option>
      {#each choices as name (name)}<option value={name}>Sign with the secret {name}</option>{/each}
      <option value={NEW}>Sign with a new secret …</option>
    </select>
    <p id="{id}-secret-hint" class="hint">With a secret, Troupe signs its requests as defined by Standard Webhooks. The webhook can then verify the sender.</p>
  </div>
  {#if draft.secret === NEW}
    <div>
      <label class="label" for="{id}-value">New secret</label>
      <input id="{id}-value" class="field font-mono text-xs" type="password" required autocomplete="new-password" placeholder="whsec_…" bind:value />
      <p class="hint">Troupe stores the secret encrypted and never shows it again.</p>
    </div>
  {/if}
</div>
<div class="grid items-start gap-4 sm:grid-cols-2">
  <div>
    <label class="label" for="{id}-timeout">Timeout (ms)</label>
    <input id="{id}-timeout" class="field tabular-nums" type="number" min="100" max="60000" step="1" placeholder="5000" bind:value={draft.timeoutMs} />
  </div>
  <div>
    <label class="label" for="{id}-unavailable">If the webhook does not respond</label>
    <select id="{id}-unavailable" class="field" bind:value={draft.allowWhenUnavailable}>
      <option value={false}>Refuse the call</option>
      <option value={true}>Allow the call</option>
    </select>
  </div>
</div>
