<script lang="ts">
  // How fresh a collection is.
  import { moment, plural } from "$lib/format";
  import type { SyncState } from "$lib/types";

  let { sync }: { sync: SyncState } = $props();
  const report = $derived(sync.report);
</script>

<div class="text-muted space-y-0.5 text-xs">
  <p>Mirrors <bdi>{report.source || "a folder"}</bdi>. Last complete sync: {sync.completed_at ? moment(sync.completed_at) : "never"}</p>
  {#if report.exclude.length > 0}<p>Leaves out {report.exclude.join(", ")}</p>{/if}
  {#if sync.is_silent}<p class="text-bad">The folder is no longer watched. Last report: {moment(sync.reported_at)}</p>{/if}
  {#if report.is_unfinished}<p>A sync has begun, and has not finished. Last report: {moment(sync.reported_at)}</p>{/if}
  {#if report.error}<p class="text-bad">The last sync failed: {report.error}</p>{/if}
  {#if report.failed > 0}
    <details>
      <summary class="text-bad py-1">The last sync could not mirror {plural(report.failed, "file")}</summary>
      <ul class="list-disc pl-5">
        {#each report.failures as { file, error }, index (index)}<li><bdi>{file}</bdi>: {error}</li>{/each}
      </ul>
    </details>
  {/if}
</div>
