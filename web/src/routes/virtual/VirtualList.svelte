<script lang="ts">
  import EllipsisVertical from "@lucide/svelte/icons/ellipsis-vertical";
  import Layers from "@lucide/svelte/icons/layers";
  import Plus from "@lucide/svelte/icons/plus";
  import { push } from "svelte-spa-router";
  import { count, moment, plural } from "$lib/format";
  import { followed } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import { connectHref, endpointOf, virtualServers } from "$lib/virtual/api";
  import Copy from "../../components/Copy.svelte";
  import Empty from "../../components/Empty.svelte";
  import Managed from "../../components/Managed.svelte";
  import Menu from "../../components/Menu.svelte";
  import MissingNames from "../../components/MissingNames.svelte";
  import Pending from "../../components/Pending.svelte";
  import Search from "../../components/Search.svelte";
  import Table from "../../components/Table.svelte";
  import RemoveVirtual from "./RemoveVirtual.svelte";

  const list = followed((signal) => virtualServers.list(undefined, { signal }));
  const mayEdit = $derived(session.may("admin"));
  let search = $state("");
  let removing = $state<string | null>(null);

  const found = $derived.by(() => {
    const words = search.trim().toLowerCase();
    return (list.data?.items ?? []).filter((server) => `${server.name} ${server.title ?? ""} ${server.description ?? ""}`.toLowerCase().includes(words));
  });
  const address = (name: string) => `/registry/virtual/${encodeURIComponent(name)}`;
</script>

<div class="mb-4 flex flex-wrap items-center gap-3">
  {#if list.data && list.data.total > 0}<Search bind:value={search} label="Search virtual servers" class="w-full sm:w-72" />{/if}
  {#if mayEdit}
    <a class="btn btn-primary ml-auto" href="#/registry/new-virtual"><Plus class="size-4" aria-hidden="true" />Add virtual server</a>
  {/if}
</div>

<section class="panel" aria-label="Virtual servers" aria-busy={list.loading && !list.data}>
  {#if !list.data}
    <Pending error={list.error} what="virtual servers" again={list.read} />
  {:else if found.length === 0}
    <Empty title={list.data.total > 0 ? "No matching virtual servers" : "No virtual servers yet"} icon={Layers}>
      {#if list.data.total > 0}
        Try other search terms.
      {:else}
        A virtual server offers selected tools, resources and prompts of several servers at one address.
        {#if !mayEdit}Administrators can create one.{/if}
      {/if}
    </Empty>
  {:else}
    <Table label="Virtual servers" caption={plural(found.length, "virtual server")}>
      <thead>
        <tr>
          <th scope="col">Virtual server</th>
          <th scope="col" class="hidden lg:table-cell">Endpoint</th>
          <th scope="col" class="num">Tools</th>
          <th scope="col" class="num hidden sm:table-cell">Resources</th>
          <th scope="col" class="num hidden sm:table-cell">Prompts</th>
          <th scope="col" class="hidden xl:table-cell">Servers</th>
          <th scope="col" class="num hidden md:table-cell">Last changed</th>
          <th scope="col"><span class="sr-only">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each found as server (server.name)}
          <tr>
            <td class="w-full max-w-0 min-w-40 lg:w-[35%]">
              <span class="flex items-center gap-2"><a href="#{address(server.name)}" class="hover:text-accent grow truncate font-medium">{server.title || server.name}</a><Managed table="virtual_servers" name={server.name} /></span>
              <span class="text-muted block truncate text-xs" title={server.description}>{server.description || server.name}</span>
              <MissingNames table="virtual_servers" name={server.name} />
            </td>
            <td class="hidden max-w-80 lg:table-cell">
              <span class="flex items-center gap-1"><code class="text-muted truncate font-mono text-xs" title={endpointOf(server)}>{server.path}</code><Copy text={endpointOf(server)} label="Copy the address of {server.name}" /></span>
            </td>
            <td class="num">{count(server.tools_count)}</td>
            <td class="num hidden sm:table-cell">{count(server.resources_count)}</td>
            <td class="num hidden sm:table-cell">{count(server.prompts_count)}</td>
            <td class="text-muted hidden max-w-56 truncate text-xs xl:table-cell" title={server.servers.join(", ")}>{server.servers.join(", ")}</td>
            <td class="num text-muted hidden whitespace-nowrap md:table-cell">{moment(server.updated_at)}</td>
            <td class="w-10">
              <Menu label="Actions for {server.name}" triggerClass="btn btn-quiet btn-small btn-icon">
                {#snippet trigger()}<EllipsisVertical class="size-4" aria-hidden="true" />{/snippet}
                {#snippet children(close)}
                  {const item = "btn btn-quiet w-full justify-start"}
                  <button type="button" class={item} onclick={() => push(address(server.name))}>View</button>
                  <button type="button" class={item} onclick={() => push(connectHref(server.name))}>Connect a client</button>
                  {#if mayEdit}
                    <button type="button" class={item} onclick={() => push(`${address(server.name)}/edit`)}>Edit</button>
                    <button type="button" class="{item} text-bad" onclick={() => (close(), (removing = server.name))}>Remove</button>
                  {/if}
                {/snippet}
              </Menu>
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
  {/if}
</section>

{#if removing}<RemoveVirtual name={removing} onclose={() => (removing = null)} onremoved={list.read} />{/if}
