<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";
  import ScanSearch from "@lucide/svelte/icons/scan-search";
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { MARKED_IN_VIEW } from "$lib/access/marked";
  import { path } from "$lib/api";
  import { moment } from "$lib/format";
  import { guards } from "$lib/guards/api";
  import { coverageText, guardText } from "$lib/guards/guards";
  import { followed } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import type { Guard } from "$lib/types";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Empty from "../../components/Empty.svelte";
  import Managed from "../../components/Managed.svelte";
  import MissingNames from "../../components/MissingNames.svelte";
  import Pending from "../../components/Pending.svelte";
  import RowMenu from "../../components/RowMenu.svelte";
  import Table from "../../components/Table.svelte";
  import GuardDialog from "./GuardDialog.svelte";
  import ToolChangeList from "./ToolChangeList.svelte";

  const list = followed((signal) => guards.list({ signal }));
  let known = $state.raw(NOTHING_KNOWN);
  let adding = $state(false);
  let editing = $state.raw<Guard | null>(null);
  let removing = $state<string | null>(null);

  void readKnown().then((found) => (known = found));
</script>

<div class="space-y-4">
  <section class="panel" aria-label="Guards" aria-busy={list.loading && !list.data}>
    <div class="panel-head">
      <h2>Guards</h2>
      <p class="text-muted text-xs">Guards check calls and results. They never allow a call that access rules deny.</p>
      {#if session.may("admin")}<button type="button" class="btn btn-primary ml-auto" onclick={() => (adding = true)}><Plus class="size-4" aria-hidden="true" />Add guard</button>{/if}
    </div>
    {#if !list.data}
      <Pending error={list.error} what="guards" again={list.read} />
    {:else if list.data.length === 0}
      <Empty title="No guards yet" icon={ScanSearch}>A guard can mask or refuse sensitive data, send calls to a webhook, replace large results with links, or block changed tools until you accept the changes.</Empty>
    {:else}
      <Table label="Guards">
        <thead>
          <tr>
            <th scope="col">Guard</th>
            <th scope="col" class="hidden md:table-cell">Applies to</th>
            <th scope="col" class="num hidden lg:table-cell">Last changed</th>
            <th scope="col"><span class="sr-only">Actions</span></th>
          </tr>
        </thead>
        <tbody>
          {#each list.data as guard (guard.name)}
            <tr {...guard.name === param("show") && MARKED_IN_VIEW}>
              <td class="w-full min-w-32 md:w-1/2">
                <span class="font-medium break-words">{guard.name}</span> <Managed table="guards" name={guard.name} />
                <span class="text-muted block text-xs [overflow-wrap:anywhere]">{guardText(guard.definition)}</span>
                <span class="text-muted block text-xs break-words md:hidden">{coverageText(guard.definition)}</span>
                <MissingNames table="guards" name={guard.name} />
              </td>
              <td class="text-muted hidden break-words md:table-cell">{coverageText(guard.definition)}</td>
              <td class="num text-muted hidden whitespace-nowrap lg:table-cell" title="Changed by {guard.updated_by}">{moment(guard.updated_at)}</td>
              <td class="text-right">
                {#if session.may("admin")}<RowMenu name={guard.name} actions={{ Edit: () => (editing = guard), Remove: () => (removing = guard.name) }} />{/if}
              </td>
            </tr>
          {/each}
        </tbody>
      </Table>
    {/if}
  </section>
  {#if session.may("admin")}<ToolChangeList guards={list.data ?? []} />{/if}
</div>

{#if adding || editing}
  <GuardDialog guard={editing} {known} onclose={() => ((adding = false), (editing = null))} onsaved={list.read} />
{/if}
{#if removing}
  {const name = $derived(removing)}
  <ConfirmChange title="Remove {name}" action="Remove" request={{ method: "DELETE", path: path`/guards/${name}` }} isGuarded ondone={list.read} onclose={() => (removing = null)}>
    <Managed table="guards" {name} warns />
    <p>All nodes stop applying this guard immediately.</p>
  </ConfirmChange>
{/if}
