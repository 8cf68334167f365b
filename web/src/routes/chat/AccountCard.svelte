<script lang="ts">
  // For calls that require an account of the person: leads to the page that connects it, and afterwards repeats the question.
  import Plug from "@lucide/svelte/icons/plug";
  import { router } from "svelte-spa-router";
  import { accounts, accountsPage } from "$lib/accounts/api";
  import { isConnectedSince } from "$lib/accounts/needed";
  import { polled } from "$lib/polled.svelte";

  let { servers, askedAt, onagain }: { servers: string[]; askedAt: string; onagain: () => Promise<boolean> } = $props();

  const list = polled(() => null, (signal) => accounts.list(null, { signal }));
  let asking = $state(false);
  const accountAt = (server: string) => list.data?.find((account) => account.server === server);
  const missing = $derived(
    servers.filter((server) => {
      const account = accountAt(server);
      return !account || !isConnectedSince(account, askedAt);
    }),
  );
  const chat = $derived(router.location.split("/")[2]);


  async function again() {
    asking = true;
    // The new answer takes the place of this one.
    if (!(await onagain())) asking = false;
  }
</script>

<!-- The account may have been connected in another window. -->
<svelte:window onfocus={list.read} />
{#if list.data || list.error}
  <section class="panel space-y-3 p-4 text-sm" aria-label="Account">
    {#each missing as server (server)}
      <div class="flex flex-wrap items-center gap-x-4 gap-y-3">
        <p class="flex min-w-0 flex-1 basis-56 items-start gap-2">
          <Plug class="text-muted mt-0.5 size-4 shrink-0" aria-hidden="true" />
          <span class="min-w-0 break-words"><strong class="font-semibold">{accountAt(server)?.title ?? server}</strong> requires your own account.</span>
        </p>
        <a class="btn btn-primary" href="#{accountsPage({ connect: server, chat })}">Connect account</a>
      </div>
    {:else}
      <div class="flex flex-wrap items-center gap-x-4 gap-y-3">
        <p class="min-w-0 flex-1 basis-56">Your account is connected.</p>
        <button type="button" class="btn btn-primary" disabled={asking} onclick={again}>Regenerate answer</button>
      </div>
    {/each}
  </section>
{/if}
