<script lang="ts">
  // The line with the age of a collection whose last sync has failed.
  import { moment } from "$lib/format";

  let { name, completedAt }: { name: string; completedAt?: string | null } = $props();
</script>

<p class="bg-warn-soft border-warn/40 rounded-lg border p-3 text-sm wrap-anywhere">
  The collection <bdi>{name}</bdi> may be out of date. Last complete sync: {completedAt ? moment(completedAt) : "never"}
</p>
