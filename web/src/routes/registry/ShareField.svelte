<script lang="ts">
  // The callers with whom a new server is shared.
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { callersOf, withPrefixes } from "$lib/access/rules";
  import { shareProblem } from "$lib/access/share";
  import ListField from "../../components/ListField.svelte";

  let { callers = $bindable() }: { callers: string[] } = $props();

  let known = $state.raw(NOTHING_KNOWN);
  const problem = $derived(known === NOTHING_KNOWN ? undefined : shareProblem(withPrefixes(callers, known), known));
  void readKnown().then((found) => (known = found));
</script>

<div>
  <ListField
    label="Share with"
    bind:values={() => callers, (names) => (callers = withPrefixes(names, known))}
    known={callersOf(known)}
    placeholder="Add a caller"
    hint="By default, a new server serves only administrators and the clients that they connect. Enter “everyone”, or a user or group. They use the server with its login."
  />
  {#if problem}<p class="text-bad mt-1 text-xs">{problem}</p>{/if}
</div>
