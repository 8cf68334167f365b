<script lang="ts">
  // The language model of a conversation: the default (null), or one by name. Hidden until the choice has loaded (undefined).
  import { modelChoices, readModelChoices } from "$lib/chat/models";

  let { chosen, onchoose }: { chosen: string | null | undefined; onchoose: (model: string | null) => void } = $props();

  const id = $props.id();
  readModelChoices();
  const models = $derived(modelChoices.data ?? []);
  /** The default model answers in place of a removed one. */
  const shown = $derived(models.some(({ name, is_default }) => name === chosen && !is_default) ? chosen : "");
</script>

{#if chosen !== undefined && models.length > 1}
  <span class="text-muted flex min-w-0 items-center gap-1.5 text-xs">
    <label for={id}>Model</label>
    <select {id} class="border-line bg-surface text-ink h-7 max-w-44 min-w-0 rounded-md border pr-6 pl-2 text-xs" value={shown} onchange={(event) => onchoose(event.currentTarget.value || null)}>
      {#each models as { name, is_default } (name)}<option value={is_default ? "" : name}>{is_default ? `${name} (default)` : name}</option>{/each}
    </select>
  </span>
{/if}
