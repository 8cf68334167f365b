<script lang="ts">
  // One field of a form that is generated from a JSON Schema; recursive for lists and objects.
  import Plus from "@lucide/svelte/icons/plus";
  import X from "@lucide/svelte/icons/x";
  import { untrack } from "svelte";
  import { type Field, initialValue, InvalidJson, type Issue } from "$lib/schema/field";
  import Self from "./SchemaField.svelte";

  let {
    field,
    name,
    value = $bindable(),
    required = false,
    path = "",
    issues,
  }: { field: Field; name: string; value: unknown; required?: boolean; path?: string; issues: Issue[] } = $props();

  const id = $props.id();
  const issue = $derived(issues.find((issue) => issue.path === path));
  const describedBy = $derived([field.description && `${id}-hint`, issue && `${id}-issue`].filter(Boolean).join(" ") || undefined);
  const shown = $derived(field.title ?? name);
  const isRoot = $derived(path === "");

  let raw = $state(untrack(() => (field.kind !== "json" || value === undefined ? "" : value instanceof InvalidJson ? value.text : JSON.stringify(value, null, 2))));
  const rawIssue = $derived(value instanceof InvalidJson && !issue ? value.message : null);

  function setText(text: string) {
    value = text === "" && !required ? undefined : text;
  }
  function setNumber(text: string) {
    value = text.trim() === "" ? undefined : Number(text);
  }
  function setRaw(text: string) {
    raw = text;
    if (text.trim() === "") {
      value = undefined;
      return;
    }
    try {
      value = JSON.parse(text);
    } catch (error) {
      value = new InvalidJson(text, (error as Error).message);
    }
  }
  function setChoice(index: string) {
    value = field.kind === "choice" ? field.choices[Number(index)]?.value : undefined;
  }
  function setMember(key: string, member: unknown) {
    const { [key]: _, ...others } = (value ?? {}) as Record<string, unknown>;
    const next = member === undefined ? others : { ...others, [key]: member };
    value = !isRoot && !required && Object.keys(next).length === 0 ? undefined : next;
  }
  function setItem(index: number, item: unknown) {
    value = (value as unknown[]).with(index, item);
  }
  function addItem() {
    if (field.kind === "array") value = [...((value as unknown[] | undefined) ?? []), initialValue(field.item, true)];
  }
  function removeItem(index: number) {
    const rest = (value as unknown[]).toSpliced(index, 1);
    value = rest.length === 0 && !required ? undefined : rest;
  }

  const INPUT_TYPES: Record<string, string> = { date: "date", email: "email", uri: "url", url: "url", time: "time" };
</script>

{#snippet caption(forId: string | undefined)}
  <svelte:element this={forId ? "label" : "span"} for={forId} class="label" id="{id}-label">
    {shown}{#if required}<span class="text-bad" aria-hidden="true"> *</span><span class="sr-only"> (required)</span>{/if}
    {#if field.title && field.title !== name && name}<code class="text-faint ml-1 font-mono text-xs font-normal">{name}</code>{/if}
  </svelte:element>
{/snippet}
{#snippet notes()}
  {#if field.description}<p id="{id}-hint" class="hint whitespace-pre-line">{field.description}</p>{/if}
  {#if issue}<p id="{id}-issue" class="text-bad mt-1 text-xs">{issue.text}</p>{/if}
{/snippet}

{#if field.kind === "object"}
  {const members = $derived((value ?? {}) as Record<string, unknown>)}
  <svelte:element this={isRoot ? "div" : "fieldset"} class={isRoot ? "space-y-4" : "border-line space-y-4 rounded-lg border p-3"}>
    {#if !isRoot}
      <legend class="px-1 text-sm font-medium">{shown}{#if required}<span class="text-bad"> *</span>{/if}</legend>
      {@render notes()}
    {/if}
    {#each field.properties as property (property.name)}
      <Self
        field={property.field}
        name={property.name}
        required={property.required}
        path="{path}/{property.name}"
        {issues}
        bind:value={() => members[property.name], (member) => setMember(property.name, member)}
      />
    {/each}
    {#if isRoot && field.properties.length === 0}<p class="text-muted text-sm">No arguments</p>{/if}
  </svelte:element>
{:else if field.kind === "array"}
  {const items = $derived(Array.isArray(value) ? value : [])}
  <div role="group" aria-labelledby="{id}-label">
    {@render caption(undefined)}
    <ul class="space-y-2">
      {#each items as item, index (index)}
        <li class="flex items-start gap-2">
          <div class="min-w-0 flex-1">
            <Self field={field.item} name="{shown} {index + 1}" required path="{path}/{index}" {issues} bind:value={() => item, (next) => setItem(index, next)} />
          </div>
          <button type="button" class="btn btn-quiet btn-icon mt-6" aria-label="Remove {shown} {index + 1}" onclick={() => removeItem(index)}><X class="size-4" aria-hidden="true" /></button>
        </li>
      {/each}
    </ul>
    <button type="button" class="btn btn-small mt-2" disabled={field.itemsMax !== null && items.length >= field.itemsMax} onclick={addItem}>
      <Plus class="size-3.5" aria-hidden="true" />Add item
    </button>
    {@render notes()}
  </div>
{:else}
  <div>
    {#if field.kind === "boolean"}
      {@render caption(id)}
      <select {id} class="field" aria-describedby={describedBy} value={value === undefined ? "" : String(value)} onchange={(event) => (value = event.currentTarget.value === "" ? undefined : event.currentTarget.value === "true")}>
        {#if !required}<option value="">not set</option>{/if}
        <option value="true">true</option>
        <option value="false">false</option>
      </select>
    {:else if field.kind === "choice"}
      {@render caption(id)}
      <select
        {id}
        class="field"
        aria-describedby={describedBy}
        aria-invalid={issue ? true : undefined}
        value={String(field.choices.findIndex((choice) => JSON.stringify(choice.value) === JSON.stringify(value)))}
        onchange={(event) => setChoice(event.currentTarget.value)}
      >
        {#if !required || value === undefined}<option value="-1">{required ? "Choose a value" : "not set"}</option>{/if}
        {#each field.choices as choice, index (index)}<option value={String(index)}>{choice.label}</option>{/each}
      </select>
    {:else if field.kind === "number"}
      {@render caption(id)}
      <input
        {id}
        class="field tabular-nums"
        type="number"
        step={field.step ?? (field.integer ? 1 : "any")}
        min={field.min}
        max={field.max}
        aria-describedby={describedBy}
        aria-invalid={issue ? true : undefined}
        value={typeof value === "number" && !Number.isNaN(value) ? value : ""}
        oninput={(event) => setNumber(event.currentTarget.value)}
      />
    {:else if field.kind === "text" && field.long}
      {@render caption(id)}
      <textarea {id} class="field" rows="4" aria-describedby={describedBy} aria-invalid={issue ? true : undefined} value={typeof value === "string" ? value : ""} oninput={(event) => setText(event.currentTarget.value)}></textarea>
    {:else if field.kind === "text"}
      {@render caption(id)}
      <input
        {id}
        class="field"
        type={INPUT_TYPES[field.format ?? ""] ?? "text"}
        autocomplete="off"
        spellcheck="false"
        aria-describedby={describedBy}
        aria-invalid={issue ? true : undefined}
        value={typeof value === "string" ? value : ""}
        oninput={(event) => setText(event.currentTarget.value)}
      />
    {:else}
      {@render caption(id)}
      <textarea {id} class="field font-mono text-xs" rows="5" spellcheck="false" placeholder="JSON" aria-describedby={describedBy} aria-invalid={issue || rawIssue ? true : undefined} value={raw} oninput={(event) => setRaw(event.currentTarget.value)}></textarea>
      {#if rawIssue}<p class="text-bad mt-1 text-xs">{rawIssue}</p>{/if}
    {/if}
    {@render notes()}
  </div>
{/if}
