<script lang="ts">
  // Servers with a newer version. The catalogues are always compared, and the registries of packages only on request.
  import { catalogs } from "$lib/catalog";
  import { serverHref } from "$lib/console/addresses";
  import { Resource } from "$lib/resource.svelte";
  import type { OutdatedServer, VersionCheck } from "$lib/types";
  import Problem from "../../components/Problem.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import UpgradeDialog from "./UpgradeDialog.svelte";

  let { known, onchanged }: { known: OutdatedServer[]; onchanged: () => void } = $props();

  const check = new Resource<VersionCheck>();
  let upgrading = $state.raw<OutdatedServer | null>(null);

  const packages = $derived(check.data?.outdated.filter(({ server }) => !known.some((other) => other.server === server)) ?? []);
  const outdated = $derived([...known, ...packages]);

  function upgraded(name: string) {
    check.update((data) => data && { ...data, outdated: data.outdated.filter(({ server }) => server !== name) });
    onchanged();
  }
</script>

<section class="panel" aria-label="Outdated servers">
  <div class="panel-head">
    <h2>Outdated servers</h2>
    <button type="button" class="btn btn-small ml-auto" disabled={check.loading} onclick={() => check.load(catalogs.checkVersions)}>{check.loading ? "Checking …" : "Check packages"}</button>
  </div>
  <ul class="divide-line divide-y text-sm">
    {#each outdated as row (row.server)}
      <li class="flex flex-wrap items-center gap-2 px-4 py-2">
        <p class="min-w-0 flex-1 break-words"><a class="link" href={serverHref(row.server)}>{row.server}</a> {row.version}</p>
        {#if row.status !== "active"}<StatusBadge status={row.status} />{/if}
        {#if row.latest}<button type="button" class="btn btn-small" onclick={() => (upgrading = row)}>Upgrade to {row.latest}</button>{/if}
      </li>
    {:else}
      <li class="text-muted px-4 py-2">{check.data ? "No newer version is known." : "The catalogues have no newer version. Other packages are checked only on request."}</li>
    {/each}
    {#each Object.entries(check.data?.unchecked ?? {}) as [reason, servers] (reason)}
      <li class="text-muted px-4 py-2 break-words">{servers.join(", ")}: not checked, because {reason}</li>
    {/each}
  </ul>
  {#if check.error}<div class="p-4"><Problem error={check.error} /></div>{/if}
</section>
{#if upgrading}
  {const { server, latest } = $derived(upgrading)}
  <UpgradeDialog name={server} version={latest ?? undefined} onclose={() => (upgrading = null)} ondone={() => upgraded(server)} />
{/if}
