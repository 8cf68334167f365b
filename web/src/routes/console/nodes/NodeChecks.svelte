<script lang="ts">
  // `troupe doctor` and `troupe record` for one node.
  import { here } from "$lib/address";
  import { del, path, post, withQuery } from "$lib/api";
  import { Resource } from "$lib/resource.svelte";
  import type { UnreadableRecord } from "$lib/types";
  import Confirm from "../../../components/Confirm.svelte";
  import Problem from "../../../components/Problem.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";

  let { node, unreadable, onremoved }: { node: string; unreadable: UnreadableRecord[]; onremoved: () => void } = $props();

  const doctor = new Resource<{ checks: { check: string; verdict: string; detail: string; is_note: boolean }[] }>();
  let removing = $state.raw<UnreadableRecord | null>(null);

  const pathOf = ({ tree, key }: UnreadableRecord) => withQuery(path`/records/${tree}/${key}`, { node });
</script>

<section class="panel" aria-label="Checks">
  <div class="panel-head">
    <h2>Checks</h2><span class="text-muted text-xs">settings, data folder, ports, programs, models and clock</span>
    <button type="button" class="btn btn-small ml-auto" disabled={doctor.loading} onclick={() => doctor.load(() => post(withQuery("/doctor", { node })))}>{doctor.loading ? "Checking …" : "Run checks"}</button>
  </div>
  {#if doctor.error}<div class="p-4"><Problem error={doctor.error} /></div>{/if}
  <ul class="divide-line divide-y text-sm wrap-anywhere *:flex *:flex-wrap *:items-center *:gap-x-3 *:px-4 *:py-2">
    {#each unreadable as record (`${record.tree}/${record.key}`)}
      <li>
        <p class="flex-1 basis-60">The record {record.key} in {record.tree} is unreadable: {record.reason}</p>
        <a class="btn btn-small" href={here(`/api/v1${pathOf(record)}`)} download="record.json">Export</a>
        <button type="button" class="btn btn-small btn-danger" onclick={() => (removing = record)}>Remove</button>
      </li>
    {:else}
      <li class="text-muted">The node has met no unreadable record.</li>
    {/each}
    {#each doctor.data?.checks ?? [] as { check, verdict, detail, is_note }, index (index)}
      <li><span class="w-16"><StatusBadge status={is_note ? "note" : verdict} bare /></span> <b class="w-40 font-medium">{check}</b> <span class="text-muted flex-1 basis-60">{detail}</span></li>
    {/each}
  </ul>
</section>
{#if removing}
  {const record = $derived(removing)}
  <Confirm title="Remove the record" action="Remove" typed={record.tree} onconfirm={() => del(pathOf(record)).then(onremoved)} onclose={() => (removing = null)}>
    <p>The record {record.key} is deleted permanently{record.scope === "replicated" ? ", on all nodes" : ""}. Export it first: a later release may have written it.</p>
  </Confirm>
{/if}
