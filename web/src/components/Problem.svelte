<script lang="ts">
  // An error with links to its explanation and trace. The failure of a known `server` has a control for its remedy.
  import OctagonX from "@lucide/svelte/icons/octagon-x";
  import { accountsPage } from "$lib/accounts/api";
  import { ACCOUNT_NEEDED, serverOfAccount } from "$lib/accounts/needed";
  import { errorHref } from "$lib/manual/addresses";
  import { ProblemError } from "$lib/api";
  import { plainMessage } from "$lib/messages";
  import { reveal } from "$lib/reveal";
  import { session } from "$lib/session.svelte";
  import ServerFailure from "./ServerFailure.svelte";
  import WithCode from "./WithCode.svelte";

  let { error, what, server, again }: { error: Error; what?: string; server?: string; again?: () => void } = $props();
  const problem = $derived(error instanceof ProblemError ? error : null);
  /** The server at which the person has to connect an account. */
  const accountServer = $derived(problem?.code === ACCOUNT_NEEDED ? serverOfAccount(problem) : null);
</script>

<div {@attach reveal} role="alert" class="bg-bad-soft border-bad/40 text-ink flex items-start gap-3 rounded-lg border p-3 text-sm">
  <OctagonX class="text-bad mt-0.5 size-4 shrink-0" aria-hidden="true" />
  <div class="min-w-0 flex-1">
    {#if what}<p class="font-semibold">{what}</p>{/if}
    {#if problem?.failure && server}
      <ServerFailure failure={problem.failure} {server} onchanged={again} />
    {:else}
      <p class="break-words"><WithCode text={plainMessage(error.message)} /></p>
    {/if}
    <p class="text-muted mt-1 flex flex-wrap gap-x-3 text-xs">
      {#if problem?.code}<a class="link" href={errorHref(problem.code)} target="_blank" rel="noreferrer">About error {problem.code}</a>{/if}
      {#if accountServer}<a class="link" href="#{accountsPage({ connect: accountServer })}">Connect account</a>{/if}
      {#if problem?.correlationId && session.may("operator")}
        <a class="link" href="#/console/traces/{problem.correlationId}">View trace</a>
      {/if}
    </p>
  </div>
  {#if again}<button type="button" class="btn btn-small" onclick={again}>Try again</button>{/if}
</div>
