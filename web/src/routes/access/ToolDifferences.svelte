<script lang="ts">
  // The accepted and the new definition of a tool, side by side: only what differs.
  import { changedMembers, partsOf } from "$lib/guards/changes";
  import { type Change, differences } from "$lib/json/lines";
  import type { ToolChange } from "$lib/types";
  import { visibleText } from "$lib/visible-text";
  import JsonView from "../../components/JsonView.svelte";

  let { change }: { change: ToolChange } = $props();
  const members = $derived(changedMembers(change));

  const isText = (value: unknown) => value === undefined || typeof value === "string";
  const textOf = (value: unknown) => (typeof value === "string" ? visibleText(value) : "");

  /** What only the accepted definition has counts as removed. */
  function removedFrom(accepted: unknown, changed: unknown): Map<string, Change> {
    const marks = differences(changed, accepted).changed;
    return new Map([...marks].map(([path, mark]) => [path, mark === "added" ? "removed" : mark]));
  }
</script>

{#if members === null}
  <p class="text-muted text-sm">The definition is too long to be shown.</p>
{:else}
  {#each members as { name, accepted, changed } (name)}
    {const parts = $derived(isText(accepted) && isText(changed) ? partsOf(textOf(accepted), textOf(changed)) : null)}
    {const sides = $derived([
      { title: "Accepted version", value: accepted, text: parts?.before, mark: "bg-bad-soft", marks: removedFrom(accepted, changed) },
      { title: "New version", value: changed, text: parts?.after, mark: "bg-warn-soft", marks: differences(accepted, changed).changed },
    ])}
    <section aria-label={name}>
      <h3 class="label">{name}</h3>
      <div class="grid gap-3 md:grid-cols-2">
        {#each sides as { title, value, text, mark, marks } (title)}
          <div class="min-w-0">
            <p class="eyebrow mb-1">{title}</p>
            {#if value === undefined}
              <p class="text-muted text-sm">None</p>
            {:else if text}
              <p class="bg-raised border-line rounded-lg border p-3 text-sm leading-relaxed break-words whitespace-pre-wrap">{text.start}<mark class="text-ink rounded {mark}">{text.middle}</mark>{text.end}</p>
            {:else}
              <JsonView {value} changed={marks} label="{title.toLowerCase()} of the {name.toLowerCase()}" />
            {/if}
          </div>
        {/each}
      </div>
    </section>
  {/each}
{/if}
