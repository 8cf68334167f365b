<script lang="ts">
  // The callers with whom a new server is shared.
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { callersOf, withPrefixes } from "$lib/access/rules";
  import { ShareError, shareProblem } from "$lib/access/share";
  import ListField from "../../components/ListField.svelte";

  /** `formError` is the error that the form shows, which the field does not repeat. */
  let { callers = $bindable(), formError }: { callers: string[]; formError: Error | null } = $props();

  let known = $state.raw(NOTHING_KNOWN);
  const problem = $derived(known === NOTHING_KNOWN ? undefined : shareProblem(withPrefixes(callers, known), known));
  const isReported = $derived(formError instanceof ShareError && formError.problem === problem);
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
  {#if problem && !isReported}<p class="text-bad mt-1 text-xs">{problem}</p>{/if}
</div>
