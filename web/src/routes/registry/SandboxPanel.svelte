<script lang="ts">
  import { packageInWords, PERMISSION_TEXTS, permissionsOf } from "$lib/sandbox";
  import type { ServerDetail } from "$lib/types";

  let { server }: { server: ServerDetail } = $props();
</script>

<section class="panel" aria-label="Sandbox">
  <div class="panel-head"><h2>Sandbox</h2></div>
  <div class="space-y-3 p-4 text-sm">
    {#if server.operation.sandbox}
      {#if server.package}<p class="break-words">{packageInWords(server.package)}</p>{/if}
      <ul aria-label="Permissions">
        {#each permissionsOf(server.operation.sandbox) as { kind, value } (`${kind} ${value}`)}
          <li class="break-words">{PERMISSION_TEXTS[kind]} <code class="font-mono text-xs">{value}</code></li>
        {:else}
          <li>No paths or hosts are allowed.</li>
        {/each}
      </ul>
      <ul class="text-muted space-y-1 text-xs" aria-label="Restrictions">
        {#each server.restrictions ?? [] as { name, holds, detail } (name)}
          <li><span class={["font-semibold", holds ? "text-ok" : "text-warn"]}>{holds ? "Restricted" : "Not restricted"}</span> {name}: {detail}</li>
        {:else}
          <li>The restrictions are listed after the first start.</li>
        {/each}
      </ul>
    {:else}
      <p class="text-muted">Off. The server has the files and the network of the node's user. To turn the sandbox on, edit the server.</p>
      {#if server.operation.unconfined}<p class="text-warn">An administrator has consented that it can read the node's secrets, also for other callers.</p>{/if}
      {#if server.is_unpinned}<p class="text-warn">The command names no version of its package, so a failover can change the version.</p>{/if}
    {/if}
  </div>
</section>
