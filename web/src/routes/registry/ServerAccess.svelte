<script lang="ts">
  // Who may use a server or virtual server and why, and the rules about it.
  import { accessRules } from "$lib/access/api";
  import { isAbout } from "$lib/access/rules";
  import { clientHref } from "$lib/console/addresses";
  import { plainWarning } from "$lib/messages";
  import { polled } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import type { ServerCaller, ServerCallerKind } from "$lib/types";
  import Loaded from "../../components/Loaded.svelte";
  import RowsFooter from "../../components/RowsFooter.svelte";
  import Search from "../../components/Search.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Table from "../../components/Table.svelte";
  import WithCode from "../../components/WithCode.svelte";
  import RuleText from "../access/RuleText.svelte";

  let { name, isVirtual = false }: { name: string; isVirtual?: boolean } = $props();

  const FIRST_ROWS = 10;
  const MORE_ROWS = 100;
  const CREDENTIALS_MAX = 5;
  const KINDS: Record<ServerCallerKind, string> = { person: "Person", program: "Program", account: "Account", key: "API key", client: "Connected client", anonymous: "Callers without a key" };
  const asked = $derived(isVirtual ? `virtual/${name}` : name);
  // Before the next read: a server must not appear with the callers of the previous one.
  $effect(() => {
    asked;
    access.clear();
  });
  const access = polled(15_000, (signal) => Promise.all([accessRules.callers(asked, { signal }), accessRules.list({ signal })]));
  let search = $state("");
  let callerRows = $state(FIRST_ROWS);
  let ruleRows = $state(FIRST_ROWS);

  function matching(callers: ServerCaller[]): ServerCaller[] {
    const words = search.trim().toLowerCase();
    return callers.filter(({ name, kind, user, credentials = [], through, reason }) => [name, KINDS[kind], user, ...credentials, through, reason].join(" ").toLowerCase().includes(words));
  }
  function kindText({ kind, user, credentials = [] }: ServerCaller): string {
    const more = credentials.length > CREDENTIALS_MAX ? ` and ${credentials.length - CREDENTIALS_MAX} more` : "";
    return `${KINDS[kind]}${user ? ` of ${user}` : ""}${credentials.length > 0 ? `, with ${credentials.slice(0, CREDENTIALS_MAX).join(", ")}${more}` : ""}`;
  }
  function hrefOf({ name, kind }: ServerCaller): string {
    return clientHref(kind === "key" || kind === "client" ? `key:${name}` : name);
  }
</script>

<section class="panel" aria-label="Who may use it">
  <div class="panel-head"><h2>Who may use it</h2><a class="link ml-auto text-xs" href="#/access/rules">All rules</a></div>
  <Loaded resource={access}>
    {#snippet children([{ callers, warnings }, allRules])}
      {const found = $derived(matching(callers))}
      {const rules = $derived(allRules.filter((rule) => isAbout(rule, name)))}
      {#each warnings as warning (warning)}<p class="text-muted px-4 py-2 text-xs first-letter:uppercase"><WithCode text={plainWarning(warning)} /></p>{/each}
      {#if callers.length > FIRST_ROWS || search}<div class="px-4 py-3"><Search label="Search callers and reasons" class="w-full sm:w-72" bind:value={search} /></div>{/if}
      {#if found.length === 0}
        <p class="text-muted p-4 text-sm">{callers.length > 0 ? "No matching callers." : "No current user or key may use it."}</p>
      {:else}
        <Table label="Callers" caption="Callers that may use {name}">
          <thead><tr><th scope="col">Caller</th><th scope="col">Permitted calls</th><th scope="col">Reason</th></tr></thead>
          <tbody>
            {#each found.slice(0, callerRows) as caller, index (index)}
              <tr>
                <td class="max-w-64 min-w-28 break-words">
                  {#if session.readsRecords}<a class="link font-medium" href={hrefOf(caller)}>{caller.name}</a>{:else}<span class="font-medium">{caller.name}</span>{/if}
                  <span class="text-muted block text-xs">{kindText(caller)}</span>
                </td>
                <td class="max-w-64 break-words">{caller.calls}{#if caller.through}<span class="text-muted block text-xs">through {caller.through}</span>{/if}</td>
                <td class="text-muted min-w-28 text-xs wrap-anywhere">
                  {#if caller.rules?.[0]}<a class="link" href="#/access/rules?show={caller.rules[0]}">{caller.reason}</a>{:else}{caller.reason}{/if}
                </td>
              </tr>
            {/each}
          </tbody>
        </Table>
        {#if callers.length > FIRST_ROWS}<RowsFooter bind:shown={callerRows} step={MORE_ROWS} total={found.length} one="caller" />{/if}
      {/if}
      {#if rules.length > 0}
        <div class="border-line space-y-3 border-t p-4 text-sm">
          <h3 class="label">Rules about {name}</h3>
          {#each rules.slice(0, ruleRows) as rule (rule.id)}
            <div class="flex items-start gap-3"><a href="#/access/rules?show={rule.id}"><StatusBadge status={rule.effect} /></a><div class="min-w-0"><RuleText {rule} /></div></div>
          {/each}
        </div>
        {#if rules.length > FIRST_ROWS}<RowsFooter bind:shown={ruleRows} step={MORE_ROWS} total={rules.length} one="rule" />{/if}
      {/if}
    {/snippet}
  </Loaded>
</section>
