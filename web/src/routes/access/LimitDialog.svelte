<script lang="ts">
  // Adds a limit, or changes one.
  import { untrack } from "svelte";
  import type { Known } from "$lib/access/known";
  import { definitionOf, draftOf, isForModels, type LimitKind, newPrice } from "$lib/access/limits";
  import { path } from "$lib/api";
  import { writeDefinition } from "$lib/changes/write";
  import { modelChoices, readModelChoices } from "$lib/chat/models";
  import { param } from "$lib/query";
  import type { Limit, LimitPeriod, LimitShare, ListedLimit } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import Managed from "../../components/Managed.svelte";
  import PriceFields from "./PriceFields.svelte";

  let { limit, known, onclose, onsaved }: { limit: ListedLimit | null; known: Known; onclose: () => void; onsaved: () => void } = $props();

  const KINDS: Record<LimitKind, { text: string; amount: string }> = {
    calls: { text: "Number of calls", amount: "Maximum calls" },
    calls_at_once: { text: "Concurrent calls", amount: "Maximum calls" },
    cost: { text: "Budget", amount: "Maximum cost" },
    tokens: { text: "Model tokens", amount: "Maximum tokens" },
    model_cost: { text: "Model budget", amount: "Maximum cost" },
  };
  const PERIODS: LimitPeriod[] = ["second", "minute", "hour", "day", "month"];
  const SHARES: Record<LimitShare, string> = {
    together: "All callers share the limit",
    user: "Each user has the full limit",
    key: "Each API key has the full limit",
  };
  const id = $props.id();
  const before = untrack(() => limit);
  let draft = $state(before ? draftOf(before) : { ...draftOf(), key: param("key"), server: param("server") });

  const conditions = $derived([
    { name: "user", text: "User", names: known.users },
    { name: "group", text: "Group", names: known.groups },
    { name: "key", text: "API key", names: known.keys },
    isForModels(draft.kind) ? ({ name: "model", text: "Language model", names: (modelChoices.data ?? []).map(({ name }) => name) } as const) : ({ name: "server", text: "Server", names: known.servers } as const),
  ] as const);

  readModelChoices();

  function kindChosen() {
    if (draft.kind === "cost" && draft.prices.length === 0) draft.prices = [newPrice()];
  }

  async function save() {
    const [name, done, close] = [draft.name.trim(), onsaved, onclose];
    const fieldsOf = (stored: Limit) => definitionOf(draftOf(stored));
    await writeDefinition({ subject: `limit ${name}`, path: path`/limits/${name}`, fieldsOf, loaded: before, edited: definitionOf(draft), labels: { per: "Period", each: "Sharing" } });
    done();
    close();
  }
</script>

<FormDialog title={before ? `Edit ${before.name}` : "Add limit"} {onclose} wide action={before ? "Save" : "Add"} onsubmit={save}>
  <Managed table="limits" name={before?.name} warns />
  {#if !before}
    <div>
      <label class="label" for="{id}-name">Name</label>
      <input id="{id}-name" class="field" required maxlength="63" pattern="[a-z0-9][a-z0-9._\-]*" title="Lower-case letters, digits, dots, underscores and hyphens" autocomplete="off" spellcheck="false" placeholder="fair-use" bind:value={draft.name} />
    </div>
  {/if}
  <div class="grid gap-4 sm:grid-cols-3">
    <div>
      <label class="label" for="{id}-kind">Limit type</label>
      <select id="{id}-kind" class="field" bind:value={draft.kind} onchange={kindChosen}>{#each Object.entries(KINDS) as [value, { text }] (value)}<option {value}>{text}</option>{/each}</select>
    </div>
    <div>
      <label class="label" for="{id}-amount">{KINDS[draft.kind].amount}</label>
      {#if draft.kind === "cost" || draft.kind === "model_cost"}
        <input id="{id}-amount" class="field tabular-nums" type="number" min="0" step="any" required bind:value={draft.amount} />
      {:else}
        <input id="{id}-amount" class="field tabular-nums" type="number" min="1" step="1" required bind:value={draft.amount} />
      {/if}
    </div>
    {#if draft.kind !== "calls_at_once"}
      <div>
        <label class="label" for="{id}-per">Period</label>
        <select id="{id}-per" class="field" bind:value={draft.per}>{#each PERIODS as period (period)}<option value={period}>{period}</option>{/each}</select>
      </div>
    {/if}
  </div>
  {#if draft.kind === "cost"}<PriceFields bind:prices={draft.prices} />{/if}
  <div>
    <label class="label" for="{id}-each">Sharing</label>
    <select id="{id}-each" class="field" bind:value={draft.each}>{#each Object.entries(SHARES) as [value, text] (value)}<option {value}>{text}</option>{/each}</select>
  </div>
  <fieldset aria-describedby="{id}-conditions-hint">
    <legend class="label">Applies to</legend>
    <p id="{id}-conditions-hint" class="text-muted mb-3 text-xs">The limit applies to calls that match all of these fields. An empty field matches every call.</p>
    <div class="grid gap-4 sm:grid-cols-2">
      {#each conditions as { name, text, names } (name)}
        <div>
          <label class="label" for="{id}-{name}">{text}</label>
          <input id="{id}-{name}" class="field" list="{id}-{name}-names" autocomplete="off" spellcheck="false" bind:value={draft[name]} />
          <datalist id="{id}-{name}-names">{#each names as choice (choice)}<option value={choice}></option>{/each}</datalist>
        </div>
      {/each}
      {#if !isForModels(draft.kind)}
        <div>
          <label class="label" for="{id}-tool">Tool</label>
          <input id="{id}-tool" class="field" autocomplete="off" spellcheck="false" placeholder="delete_*" bind:value={draft.tool} />
        </div>
      {/if}
    </div>
  </fieldset>
  <label class="flex items-start gap-2 text-sm">
    <input type="checkbox" class="mt-1" bind:checked={draft.allowWhenUnavailable} />
    <span>Allow calls when the limit cannot be checked because a majority of the nodes is unreachable</span>
  </label>
</FormDialog>
