<script lang="ts">
  import { push } from "svelte-spa-router";
  import { ProblemError } from "$lib/api";
  import { ofEndpoint } from "$lib/offers";
  import { poll } from "$lib/poll";
  import { FOLLOW_MS } from "$lib/polled.svelte";
  import { owned } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { VirtualDetail, VirtualSummary } from "$lib/types";
  import { connectHref, virtualServers } from "$lib/virtual/api";
  import Managed from "../../components/Managed.svelte";
  import MissingNames from "../../components/MissingNames.svelte";
  import PageFrame from "../../components/PageFrame.svelte";
  import Pending from "../../components/Pending.svelte";
  import TryList from "../registry/TryList.svelte";
  import RemoveVirtual from "./RemoveVirtual.svelte";
  import VirtualOverview from "./VirtualOverview.svelte";

  let { params }: { params?: { name?: string; tab?: string | null } } = $props();

  const name = $derived(params?.name ?? "");
  const tab = $derived(params?.tab ?? "overview");
  const mayEdit = $derived(session.may("admin"));
  const server = owned<VirtualSummary | VirtualDetail>();
  /** Of its own, so that reading the server again keeps the source. */
  const address = $derived(server.data?.path);
  const source = $derived(address ? ofEndpoint(address) : null);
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
    return poll(FOLLOW_MS, read, server);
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
<PageFrame title="Virtual server" back={{ text: "Virtual servers", href: "#/registry/virtual" }} {tabs}>
  {#snippet head()}
    <h1 class="min-w-0 truncate">{server.data?.title || name}</h1>
    <Managed table="virtual_servers" {name} />
    <MissingNames table="virtual_servers" {name} />
    {#if server.data}
      <div class="ml-auto flex flex-wrap gap-2">
        <a class="btn btn-small h-8" href="#{connectHref(name)}">Connect a client</a>
        {#if mayEdit}
          <a class="btn btn-small h-8" href="#{base}/edit">Edit</a>
          <button type="button" class="btn btn-small btn-danger h-8" onclick={() => (removing = true)}>Remove</button>
        {/if}
      </div>
    {/if}
  {/snippet}
  {#if !server.data || !source}
    <Pending error={server.error} what="virtual server" again={read} />
  {:else if tab === "tools" || tab === "resources" || tab === "prompts"}
    {#key `${name}/${tab}`}<TryList {name} kind={tab} {source} />{/key}
  {:else}
    <VirtualOverview server={server.data} />
  {/if}
</PageFrame>

{#if removing}<RemoveVirtual {name} onclose={() => (removing = false)} onremoved={() => push("/registry/virtual")} />{/if}
