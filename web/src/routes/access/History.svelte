<script lang="ts">
  // The entries of the audit log about one object, such as `servers/time`. The log records each read, so the list does not poll.
  import { get, withQuery } from "$lib/api";
  import { moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import type { AuditEvent, Page } from "$lib/types";
  import FieldChanges from "../../components/FieldChanges.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";

  let { object }: { object: string } = $props();

  const ENTRIES_MAX = 50;
  const history = polled(() => null, (signal) => get<Page<AuditEvent>>("/audit", { object, limit: ENTRIES_MAX }, { signal }));
</script>

<Loaded resource={history}>
  {#snippet children({ items, next_cursor })}
    <ol aria-label="History" class="divide-line divide-y text-sm">
      {#each items as event (event.id)}
        <li class="space-y-1 py-2 wrap-anywhere">
          <p class="flex flex-wrap items-center gap-x-3">
            <span class="text-muted tabular-nums">{moment(event.at)}</span>
            <b class="font-medium">{event.principal}</b>
            <span class="font-mono text-xs">{event.action}</span>
            <StatusBadge status={event.outcome} />
          </p>
          <div class="text-muted text-xs"><FieldChanges changes={event.changes} />{event.detail ?? ""}</div>
        </li>
      {:else}
        <li class="text-muted py-2">{next_cursor ? "None of the latest entries of the audit log is about this." : "The audit log has no entries about this."}</li>
      {/each}
    </ol>
    <a class="link mt-2 inline-block text-sm" href={withQuery("#/access/audit", { object })}>{next_cursor ? "Older entries in the audit log" : "Open in the audit log"}</a>
  {/snippet}
</Loaded>
