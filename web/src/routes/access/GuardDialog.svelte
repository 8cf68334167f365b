<script lang="ts">
  // Adds a guard, or changes one.
  import { untrack } from "svelte";
  import { type Known, toolsOfServers } from "$lib/access/known";
  import { path } from "$lib/api";
  import { writeDefinition } from "$lib/changes/write";
  import { size } from "$lib/format";
  import { DATA, definitionOf, draftOf, type GuardKind, missingIn } from "$lib/guards/guards";
  import type { Guard, GuardAction, GuardPlace } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import GroupCheckbox from "../../components/GroupCheckbox.svelte";
  import ListField from "../../components/ListField.svelte";
  import Managed from "../../components/Managed.svelte";
  import WebhookFields from "./WebhookFields.svelte";

  let { guard, known, onclose, onsaved }: { guard: Guard | null; known: Known; onclose: () => void; onsaved: () => void } = $props();

  const KINDS: Record<GuardKind, string> = {
    find: "Find sensitive data",
    webhook: "Send calls to a webhook",
    large_results: "Replace large results with links",
    changed_tools: "Block changed tools until you accept the changes",
  };
  const ACTIONS: Record<GuardAction, string> = {
    mask_results: "Mask the data in results, and refuse calls that contain it",
    mask: "Mask the data, also in what tools store and send",
    refuse: "Refuse the call, or withhold the result",
    note: "Allow the call, and note the kind of data in the call record",
  };
  const PLACES: Record<GuardPlace, string> = { arguments: "Arguments", results: "Results", approvals: "Calls that wait for approval" };
  const id = $props.id();
  const before = untrack(() => guard);
  let draft = $state(draftOf(before ?? undefined));
  let knownTools = $state.raw<string[]>([]);
  let webhook = $state<WebhookFields>();
  const places = $derived(Object.entries(PLACES).filter(([place]) => draft.kind === "webhook" || place !== "approvals"));

  $effect(() => void toolsOfServers(draft.servers).then((found) => (knownTools = found)));

  async function save() {
    const [name, done, close] = [draft.name.trim(), onsaved, onclose];
    const missing = missingIn(draft);
    if (missing !== null) throw new Error(missing);
    const entered = $state.snapshot(draft);
    const writeGuard = (secret = entered.secret) =>
      writeDefinition({
        subject: `guard ${name}`,
        path: path`/guards/${name}`,
        fieldsOf: (stored: Guard) => definitionOf(draftOf(stored)),
        loaded: before,
        edited: definitionOf({ ...entered, secret }),
        rules: { emptyMeansAll: true },
        labels: { find: "Data to find", places: "Data to check", keep_results_over_bytes: "Maximum result size (bytes)" },
      });
    await (webhook ? webhook.withSecret(name, writeGuard) : writeGuard());
    done();
    close();
  }
</script>

<FormDialog title={before ? `Edit ${before.name}` : "Add guard"} {onclose} wide action={before ? "Save" : "Add"} onsubmit={save}>
  <Managed table="guards" name={before?.name} warns />
  <div class="grid gap-4 sm:grid-cols-2">
    {#if !before}
      <div>
        <label class="label" for="{id}-name">Name</label>
        <input id="{id}-name" class="field" required maxlength="63" pattern="[a-z0-9][a-z0-9._\-]*" title="Lower-case letters, digits, dots, underscores and hyphens" autocomplete="off" spellcheck="false" placeholder="privacy" bind:value={draft.name} />
      </div>
    {/if}
    <div>
      <label class="label" for="{id}-kind">Purpose</label>
      <select id="{id}-kind" class="field" bind:value={draft.kind}>{#each Object.entries(KINDS) as [value, text] (value)}<option {value}>{text}</option>{/each}</select>
    </div>
  </div>
  {#if draft.kind === "find"}
    <fieldset>
      <legend class="label">Data to find</legend>
      <div class="grid gap-2 sm:grid-cols-2">
        {#each Object.entries(DATA) as [value, text] (value)}
          <label class="flex items-start gap-2 text-sm"><GroupCheckbox class="mt-1" {value} all={Object.keys(DATA)} bind:chosen={draft.find} /><span class="first-letter:uppercase">{text}</span></label>
        {/each}
      </div>
    </fieldset>
    <div>
      <label class="label" for="{id}-action">Action</label>
      <select id="{id}-action" class="field" bind:value={draft.action}>{#each Object.entries(ACTIONS) as [value, text] (value)}<option {value}>{text}</option>{/each}</select>
    </div>
  {:else if draft.kind === "webhook"}
    <WebhookFields bind:this={webhook} bind:draft />
  {:else if draft.kind === "large_results"}
    <div>
      <label class="label" for="{id}-bytes">Maximum result size (bytes)</label>
      <input id="{id}-bytes" class="field tabular-nums" type="number" min="1024" step="1" required aria-describedby="{id}-bytes-hint" bind:value={draft.resultBytes} />
      <p id="{id}-bytes-hint" class="hint">{draft.resultBytes ? `${size(draft.resultBytes)}. ` : ""}For larger results, the client receives the beginning of the text and a link to the full result.</p>
    </div>
  {:else}
    <p class="text-muted text-sm leading-relaxed">Troupe accepts the current definitions of all tools. If a server later changes the description, schemas or annotations of a tool, Troupe blocks the tool until you accept the new definition.</p>
    <label class="flex items-center gap-2 text-sm"><input type="checkbox" bind:checked={draft.holdsNewTools} />Also block what a server adds or renames</label>
  {/if}
  {#if draft.kind === "find" || draft.kind === "webhook"}
    <fieldset>
      <legend class="label">Data to check</legend>
      <div class="flex flex-wrap gap-x-5 gap-y-2">
        {#each places as [value, text] (value)}
          <label class="flex items-center gap-2 text-sm"><GroupCheckbox {value} all={places.map(([place]) => place)} bind:chosen={draft.places} />{text}</label>
        {/each}
      </div>
    </fieldset>
  {/if}
  <div class="grid items-start gap-4 sm:grid-cols-2">
    <ListField label="Servers" bind:values={draft.servers} known={known.servers} placeholder="all servers" hint="An asterisk (*) matches any characters." />
    {#if draft.kind !== "changed_tools"}
      <ListField label="Tools" bind:values={draft.tools} known={knownTools} placeholder={draft.kind === "large_results" ? "all tools" : "all tools, resources and prompts"} />
    {/if}
  </div>
</FormDialog>
