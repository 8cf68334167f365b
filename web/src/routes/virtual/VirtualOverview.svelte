<script lang="ts">
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";
  import { missingNames } from "$lib/changes/missing.svelte";
  import { count, duration, moment } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import type { VirtualDetail, VirtualItem, VirtualSummary } from "$lib/types";
  import { endpointOf } from "$lib/virtual/api";
  import { exposedName, isEverything, KINDS } from "$lib/virtual/draft";
  import Copy from "../../components/Copy.svelte";
  import Table from "../../components/Table.svelte";
  import ServerAccess from "../registry/ServerAccess.svelte";

  let { server }: { server: VirtualSummary | VirtualDetail } = $props();

  const detail = $derived("definition" in server ? server : null);
  const missing = $derived(missingNames("virtual_servers", server.name));
  const endpoint = $derived(endpointOf(server));
  const facts = $derived(
    [
      ["Name", server.name],
      ["Tools", count(server.tools_count)],
      ["Resources", count(server.resources_count)],
      ["Prompts", count(server.prompts_count)],
      ["Last changed", moment(server.updated_at)],
      ["Last changed by", detail?.updated_by],
    ].filter(([, value]) => value),
  );

  function settingsOf(item: VirtualItem): string[] {
    const fixed = Object.entries(item.fixed ?? {}).map(([name, value]) => `${name} = ${JSON.stringify(value)}`);
    return [...fixed, ...(item.hidden ?? []).map((name) => `${name} hidden`)];
  }
</script>

{#snippet serverLink(name: string)}
  {#if missing.includes(name)}<span class="text-warn">{name} (does not exist)</span>{:else}<a class="link" href="#/registry/servers/{encodeURIComponent(name)}">{name}</a>{/if}
{/snippet}

<div class="grid grid-cols-1 gap-4 xl:grid-cols-[minmax(0,2fr)_minmax(20rem,1fr)]">
  <div class="min-w-0 space-y-4">
    {#if detail && detail.warnings.length > 0}
      <div class="bg-warn-soft border-warn/40 flex items-start gap-3 rounded-xl border p-4 text-sm">
        <TriangleAlert class="text-warn mt-0.5 size-4 shrink-0" aria-hidden="true" />
        <div class="min-w-0">
          <p class="font-semibold">Problems with included servers</p>
          <ul class="mt-1 list-disc space-y-1 pl-5">
            {#each detail.warnings as warning, index (index)}<li class="break-words">{KINDS[warning.kind].one} <code class="font-mono text-xs">{warning.name}</code> of {warning.server}: {warning.reason}</li>{/each}
          </ul>
        </div>
      </div>
    {/if}
    <section class="panel">
      <div class="panel-head"><h2>Endpoint</h2><p class="text-muted text-xs">MCP clients connect to this address with an API key in the header <code class="font-mono">Authorization: Bearer KEY</code>.</p></div>
      <div class="p-4">
        <div class="bg-sunken border-line flex items-center gap-2 rounded-lg border p-2">
          <code class="min-w-0 flex-1 font-mono text-xs break-all">{endpoint}</code><Copy text={endpoint} label="Copy the endpoint" />
        </div>
      </div>
    </section>
    {#if detail}
      <section class="panel" aria-label="Tools, resources and prompts">
        <div class="panel-head"><h2>Tools, resources and prompts</h2></div>
        <Table label="Tools, resources and prompts">
          <thead><tr><th scope="col">Name</th><th scope="col">Type</th><th scope="col">Server</th><th scope="col">Arguments</th><th scope="col" class="num">Timeout</th></tr></thead>
          <tbody>
            {#each detail.definition.items as item, index (index)}
              {const kind = $derived(item.kind ?? "tool")}
              <tr>
                <td class="min-w-40"><code class="font-mono text-xs break-all">{exposedName(item)}</code>{#if item.title}<span class="text-muted block text-xs">{item.title}</span>{/if}</td>
                <td class="text-muted text-xs whitespace-nowrap">{isEverything(item) ? "everything" : KINDS[kind].one}</td>
                <td class="text-xs">{@render serverLink(item.server)}{#if item.as}<code class="text-muted block font-mono break-all">{item.name}</code>{/if}</td>
                <td class="text-xs">{#each settingsOf(item) as setting (setting)}<code class="text-muted block max-w-64 truncate font-mono" title={setting}>{setting}</code>{:else}<span class="text-faint">unchanged</span>{/each}</td>
                <td class="num text-muted whitespace-nowrap">{item.timeout_ms === undefined ? "–" : duration(item.timeout_ms)}</td>
              </tr>
            {/each}
          </tbody>
        </Table>
      </section>
    {:else}
      <p class="text-muted px-1 text-sm">Only administrators see the settings of the tools, resources and prompts.</p>
    {/if}
    {#if session.readsRecords}<ServerAccess name={server.name} isVirtual />{/if}
  </div>
  <div class="space-y-4">
    {#if server.description}<p class="text-muted px-1 text-sm leading-relaxed">{server.description}</p>{/if}
    <section class="panel">
      <div class="panel-head"><h2>Details</h2></div>
      <dl class="divide-line divide-y px-4 text-sm">
        {#each facts as [term, value] (term)}
          <div class="flex justify-between gap-4 py-2"><dt class="text-muted shrink-0">{term}</dt><dd class="min-w-0 text-right break-words">{value}</dd></div>
        {/each}
      </dl>
    </section>
    <section class="panel">
      <div class="panel-head"><h2>Included servers</h2></div>
      <ul class="divide-line divide-y px-4 text-sm">
        {#each server.servers as behind (behind)}<li class="py-2">{@render serverLink(behind)}</li>{/each}
      </ul>
    </section>
    {#if detail?.definition.instructions}
      <section class="panel">
        <div class="panel-head"><h2>Instructions for models</h2></div>
        <p class="p-4 text-sm leading-relaxed break-words whitespace-pre-line">{detail.definition.instructions}</p>
      </section>
    {/if}
  </div>
</div>
