<script lang="ts">
  // The search in the call records. The address holds it, so that other pages can link to it.
  import { push } from "svelte-spa-router";
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { param, withParams } from "$lib/query";
  import ToolInput from "../../../components/ToolInput.svelte";

  const id = $props.id();
  let known = $state.raw(NOTHING_KNOWN);
  let tool = $derived(param("tool"));
  void readKnown().then((found) => (known = found));

  function search(event: SubmitEvent & { currentTarget: HTMLFormElement }) {
    event.preventDefault();
    const fields = [...new FormData(event.currentTarget)].map(([name, value]) => [name, String(value).trim()]);
    void push(withParams({ ...Object.fromEntries(fields), client: "" }));
  }
</script>

{#snippet field(name: string, label: string, value: string, names?: string[])}
  <label class="label mb-0 min-w-36 flex-1">{label}<input {name} class="field mt-1" type={names ? "text" : "datetime-local"} list={names && `${id}-${name}`} autocomplete="off" spellcheck="false" {value} /></label>
  {#if names}<datalist id="{id}-{name}">{#each new Set(names) as value (value)}<option {value}></option>{/each}</datalist>{/if}
{/snippet}
<form class="border-line flex flex-wrap items-end gap-3 border-b p-4" onsubmit={search}>
  {@render field("caller", "User or key", param("caller") || param("client"), [...known.users, ...known.keys])}
  {@render field("server", "Server", param("server"), known.servers)}
  <div class="min-w-36 flex-1"><label class="label mb-1" for="{id}-tool">Tool</label><ToolInput id="{id}-tool" name="tool" placeholder="* matches any characters" bind:value={tool} /></div>
  {#if param("period") === "dates"}
    {@render field("from", "Start time", param("from"))}
    {@render field("to", "End time", param("to"))}
  {/if}
  <button type="submit" class="btn">Search</button>
</form>
