<script lang="ts">
  import ArrowLeft from "@lucide/svelte/icons/arrow-left";
  import { link, push } from "svelte-spa-router";
  import { ProblemError } from "$lib/api";
  import { ofEndpoint } from "$lib/offers";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { VirtualDetail, VirtualSummary } from "$lib/types";
  import { virtualServers } from "$lib/virtual/api";
  import Loading from "../../components/Loading.svelte";
  import Managed from "../../components/Managed.svelte";
  import Problem from "../../components/Problem.svelte";
  import Tabs from "../../components/Tabs.svelte";
  import TryList from "../registry/TryList.svelte";
  import RemoveVirtual from "./RemoveVirtual.svelte";
  import VirtualOverview from "./VirtualOverview.svelte";

  let { params }: { params?: { name?: string; tab?: string | null } } = $props();

  const name = $derived(params?.name ?? "");
  const tab = $derived(params?.tab ?? "overview");
  const mayEdit = $derived(session.may("admin"));
  const server = new Resource<VirtualSummary | VirtualDetail>();
  const source = $derived(server.data ? ofEndpoint(server.data.path) : null);
  let removing = $state(false);

  const base = $derived(`/registry/virtual/${encodeURIComponent(name)}`);
  const tabs = $derived([
    { text: "Overview", href: base, exact: true },
    ...(["tools", "resources", "prompts"] as const).flatMap((kind) => {
      const count = server.data?.[`${kind}_count`] ?? 0;
      return count > 0 || tab === kind ? [{ text: kind[0]!.toUpperCase() + kind.slice(1), href: `${base}/${kind}`, count }] : [];
    }),
  ]);

  $effect(() => {
    name;
    server.clear();
    read();
  });

  function read() {
    void server.load(async (signal) => {
      if (mayEdit) return virtualServers.detail(name, { signal });
      const page = await virtualServers.list(name, { signal });
      const found = page.items.find((other) => other.name === name);
      if (!found) throw new ProblemError(404, `There is no virtual server ${name}.`);
      return found;
    });
  }
</script>

<svelte:head><title>{name} · Virtual servers · Troupe</title></svelte:head>
<div class="flex h-full min-h-0 flex-col">
  <header class="bg-surface px-4 pt-3 md:px-6">
    <a href="/registry/virtual" use:link class="text-muted hover:text-ink inline-flex items-center gap-1 text-xs font-medium"><ArrowLeft class="size-3.5" aria-hidden="true" />Virtual servers</a>
    <div class="mt-1 flex flex-wrap items-center gap-x-3 gap-y-2">
      <h1 class="min-w-0 truncate">{server.data?.title || name}</h1>
      <Managed table="virtual_servers" {name} />
      {#if server.data && mayEdit}
        <div class="ml-auto flex flex-wrap gap-2">
          <a class="btn btn-small h-8" href="{base}/edit" use:link>Edit</a>
          <button type="button" class="btn btn-small btn-danger h-8" onclick={() => (removing = true)}>Remove</button>
        </div>
      {/if}
    </div>
    <div class="mt-1"><Tabs {tabs} label="Virtual server" /></div>
  </header>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
  <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
    <div class="mx-auto max-w-[96rem] p-3 md:p-6">
      {#if server.error && !server.data}
        <Problem error={server.error} what="The virtual server could not be loaded" again={read} />
      {:else if !server.data || !source}
        <Loading label="Loading {name}" />
      {:else if tab === "tools" || tab === "resources" || tab === "prompts"}
        {#key `${name}/${tab}`}<TryList {name} kind={tab} {source} />{/key}
      {:else}
        <VirtualOverview server={server.data} />
      {/if}
    </div>
  </div>
</div>

{#if removing}<RemoveVirtual {name} onclose={() => (removing = false)} onremoved={() => push("/registry/virtual")} />{/if}
