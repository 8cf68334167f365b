<script lang="ts">
  // The form for the inputs of an entry.
  import type { SetupInput } from "$lib/types";

  let { inputs, values = $bindable() }: { inputs: SetupInput[]; values: Record<string, string> } = $props();

  const GRANTS = {
    read: "The server can read this path.",
    write: "The server can read and write this path.",
    write_folder: "The server can read and write the whole folder of this file.",
    host: "The server can connect to this host.",
  };
  const id = $props.id();
</script>

{#each inputs as input, index (input.name)}
  {const choices = $derived(input.format === "boolean" ? ["true", "false"] : input.choices)}
  {const field = $derived({ id: `${id}-${index}`, class: "field font-mono text-xs", required: input.is_required, "aria-describedby": `${id}-${index}-hint` })}
  <div>
    <label class="label break-words" for={field.id}>{input.name}{input.is_required ? "" : " (optional)"}</label>
    {#if choices.length > 0}
      <select {...field} bind:value={values[input.name]}>
        <option value="">{input.default === null ? "" : `default: ${input.default}`}</option>
        {#each choices as choice, place (place)}<option>{choice}</option>{/each}
      </select>
    {:else}
      <input {...field} type={input.is_secret ? "password" : "text"} autocomplete={input.is_secret ? "new-password" : "off"} spellcheck="false" placeholder={input.default} bind:value={values[input.name]} />
    {/if}
    <p id="{id}-{index}-hint" class="hint break-words">{input.description}{input.is_secret ? " Troupe stores the value as an encrypted secret." : ""}{#if input.permission}<span class="block font-medium">{GRANTS[input.permission]}</span>{/if}</p>
  </div>
{/each}
