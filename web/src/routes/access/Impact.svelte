<script lang="ts">
  // Who gains and who loses by a change of the access rules.
  import { plainWarning } from "$lib/messages";
  import type { AccessImpact } from "$lib/types";
  import WithCode from "../../components/WithCode.svelte";

  let { impact }: { impact: AccessImpact } = $props();

  const NAMES_MAX = 20;
  const listed = (names: string[]) => names.slice(0, NAMES_MAX).join(", ") + (names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "");
  const sides = $derived([
    { label: "Gain", all: impact.gains },
    { label: "Loss", all: impact.losses },
  ]);
</script>

<div class="border-line bg-raised space-y-1 rounded-lg border p-3 text-sm break-words" role="status">
  {#each impact.warnings as warning (warning)}<p><b>Warning:</b> <WithCode text={plainWarning(warning)} /></p>{/each}
  {#if impact.closed.length > 0}<p><b>Closes {listed(impact.closed)}:</b> only calls that an allow rule covers are permitted.</p>{/if}
  {#if impact.opened.length > 0}<p><b>Opens {listed(impact.opened)} to every user:</b> no allow rule is left.</p>{/if}
  {#each sides as { label, all } (label)}
    {#each all as affected (affected)}<p><b>{label}</b> for {listed(affected.callers)} at {listed(affected.servers)}: {affected.calls}</p>{/each}
  {/each}
  {#if impact.existing_rule}<p>The same rule already exists.</p>{/if}
  {#if impact.gains.length + impact.losses.length === 0}<p>No current user or key gains or loses access.</p>{/if}
</div>
