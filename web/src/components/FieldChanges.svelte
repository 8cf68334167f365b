<script lang="ts">
  import type { FieldChange } from "$lib/types";

  let { changes = [] }: { changes?: FieldChange[] } = $props();

  /** Troupe sets these by itself. Exports have them. */
  const INTERNAL_FIELD = /(^|\.)(has_agent_defaults|has_personal_default|sharing_chosen|stays_with_files)$/;
</script>

{#each changes.filter(({ field }) => !INTERNAL_FIELD.test(field)) as change, index (index)}
  <div class="font-mono text-xs break-all">{change.field}: {change.from ?? "–"} → {change.to ?? "–"}</div>
{/each}
