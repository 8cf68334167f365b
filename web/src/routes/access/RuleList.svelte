<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";
  import ShieldCheck from "@lucide/svelte/icons/shield-check";
  import { accessRules } from "$lib/access/api";
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { MARKED_IN_VIEW } from "$lib/access/marked";
  import { ACCESS_TEXTS, coverageText } from "$lib/access/rules";
  import { path } from "$lib/api";
  import { moment } from "$lib/format";
  import { followed } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import type { AccessRule } from "$lib/types";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Empty from "../../components/Empty.svelte";
  import Managed from "../../components/Managed.svelte";
  import Pending from "../../components/Pending.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import RowMenu from "../../components/RowMenu.svelte";
  import Table from "../../components/Table.svelte";
  import ExplainAccess from "./ExplainAccess.svelte";
  import HistoryDialog from "./HistoryDialog.svelte";
  import NewRule from "./NewRule.svelte";
  import RuleText from "./RuleText.svelte";

  const rules = followed((signal) => accessRules.list({ signal }));
  const accessDefault = followed((signal) => accessRules.readDefault({ signal }));
  const isClosed = $derived(accessDefault.data?.closed ?? false);
  const served = $derived(ACCESS_TEXTS[!isClosed ? "open" : accessDefault.data?.admins ? "admins" : "closed"]);
  const isAdmin = session.may("admin");
  /** Whether the open dialog closes new servers, or opens them. */
  let closing = $state<boolean | null>(null);
  let known = $state.raw(NOTHING_KNOWN);
  let adding = $state(false);
  let editing = $state.raw<AccessRule | null>(null);
  let tracing = $state.raw<AccessRule | null>(null);
  let removing = $state.raw<AccessRule | null>(null);
  /** The rule that the address names, by ID or name. */
  const linked = $derived(param("show") || param("rule"));

  void readKnown().then((found) => (known = found));

  function read() {
    rules.read();
    accessDefault.read();
  }
</script>

<div class="space-y-4">
  <section class="panel" aria-label="Access rules" aria-busy={rules.loading && !rules.data}>
    <div class="panel-head">
      <h2>Access rules</h2>
      <p class="text-muted text-xs">A deny rule overrides every allow rule. {#if accessDefault.data}A new server serves {served}.{/if}</p>
      <span class="ml-auto"></span>
      {#if isAdmin}<button type="button" class="btn" disabled={!accessDefault.data} onclick={() => (closing = !isClosed)}>{isClosed ? "Open" : "Close"} new servers</button>{/if}
      {#if isAdmin || session.me?.owns}<button type="button" class="btn btn-primary" onclick={() => (adding = true)}><Plus class="size-4" aria-hidden="true" />Add rule</button>{/if}
    </div>
    {#if !session.readsRecords}<p class="text-muted px-4 py-2 text-xs">These rules name only your servers. Rules of the administrators for several servers apply as well.</p>{/if}
    {#if !rules.data}
      <Pending error={rules.error} what="access rules" again={read} />
    {:else if rules.data.length === 0}
      <Empty title="No access rules yet" icon={ShieldCheck}>Add a rule to share a server with users and groups, to deny tools, or to require approval for their calls.</Empty>
    {:else}
      <Table label="Access rules" caption="Access rules, oldest first">
        <thead>
          <tr>
            <th scope="col">Effect</th>
            <th scope="col">Callers, servers and tools</th>
            <th scope="col" class="hidden md:table-cell">Note</th>
            <th scope="col" class="hidden lg:table-cell">Added by</th>
            <th scope="col" class="num hidden lg:table-cell">Added</th>
            <th scope="col"><span class="sr-only">Actions</span></th>
          </tr>
        </thead>
        <tbody>
          {#each rules.data as rule (rule.id)}
            {const name = $derived(`the rule for ${rule.callers.join(", ")} at ${coverageText(rule)}`)}
            <tr {...(rule.id === linked || rule.name === linked) && MARKED_IN_VIEW}>
              <td><StatusBadge status={rule.effect} /></td>
              <td class="w-full min-w-40">
                {#if rule.name}<span class="text-muted text-xs break-words">{rule.name}</span> <Managed table="rules" name={rule.name} />{/if}
                <RuleText {rule} />
              </td>
              <td class="text-muted hidden min-w-48 break-words md:table-cell">{rule.note || "–"}</td>
              <td class="text-muted hidden lg:table-cell">{rule.created_by}</td>
              <td class="num text-muted hidden whitespace-nowrap lg:table-cell">{moment(rule.created_at)}</td>
              <td class="text-right sm:whitespace-nowrap">
                {#if session.manages(rule.servers)}
                  <RowMenu {name} actions={{ Edit: () => (editing = rule), History: session.readsRecords && (() => (tracing = rule)), Remove: () => (removing = rule) }} />
                {:else if session.readsRecords}
                  <button type="button" class="btn btn-small" aria-label="History of {name}" onclick={() => (tracing = rule)}>History</button>
                {/if}
              </td>
            </tr>
          {/each}
        </tbody>
      </Table>
    {/if}
  </section>
  {#if session.readsRecords}<ExplainAccess {known} />{/if}
</div>

{#if adding || editing}
  <NewRule edited={editing} {known} onclose={() => ((adding = false), (editing = null))} onadded={read} />
{/if}
{#if tracing}<HistoryDialog name={tracing.name ?? "the access rule"} object="rules/{tracing.id}" onclose={() => (tracing = null)} />{/if}
{#if removing}
  {const rule = $derived(rules.data?.find(({ id }) => id === removing?.id) ?? removing)}
  <ConfirmChange title="Remove access rule" action="Remove" request={{ method: "DELETE", path: path`/access/rules/${rule.id}` }} isGuarded ondone={read} onclose={() => (removing = null)}>
    <Managed table="rules" name={rule.name} warns />
    <div><StatusBadge status={rule.effect} /><RuleText {rule} /></div>
    {#if rule.effect === "ask"}<p>After removal, these calls need approval only if another rule requires approval.</p>{/if}
  </ConfirmChange>
{/if}
{#if closing !== null}
  <ConfirmChange
    title="{closing ? 'Close' : 'Open'} new servers by default"
    action={closing ? "Close new servers" : "Open servers"}
    danger={!closing}
    request={{ method: "PUT", path: "/access/default", body: { closed: closing, admins: closing } }}
    isGuarded
    ondone={read}
    onclose={() => (closing = null)}
  >
    <p>{closing ? "A new server then serves only administrators and their clients, until an allow rule adds others. Existing servers keep their access." : "Every user can then call the servers that have no allow rule."}</p>
  </ConfirmChange>
{/if}
