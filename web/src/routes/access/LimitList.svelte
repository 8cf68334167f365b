<script lang="ts">
  import Gauge from "@lucide/svelte/icons/gauge";
  import Plus from "@lucide/svelte/icons/plus";
  import { limits } from "$lib/access/api";
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { amountOf, conditionsText, limitText, usageText } from "$lib/access/limits";
  import { MARKED_IN_VIEW } from "$lib/access/marked";
  import { path } from "$lib/api";
  import { clientHref } from "$lib/console/addresses";
  import { moment } from "$lib/format";
  import { followed } from "$lib/polled.svelte";
  import { param, setParams } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import type { ListedLimit } from "$lib/types";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Empty from "../../components/Empty.svelte";
  import Managed from "../../components/Managed.svelte";
  import MissingNames from "../../components/MissingNames.svelte";
  import Pending from "../../components/Pending.svelte";
  import RowMenu from "../../components/RowMenu.svelte";
  import Table from "../../components/Table.svelte";
  import LimitDialog from "./LimitDialog.svelte";

  /** From this part on, the bar warns. */
  const NEARLY_USED = 0.8;
  const list = followed((signal) => limits.list({ signal }));
  let known = $state.raw(NOTHING_KNOWN);
  let adding = $state(param("key") !== "");
  let editing = $state.raw<ListedLimit | null>(null);
  let removing = $state<string | null>(null);

  void readKnown().then((found) => (known = found));
  // A link can open the dialog of a limit, once.
  $effect(() => {
    if (!param("edit") || !list.data || !session.may("admin")) return;
    editing = list.data.find(({ name }) => name === param("show")) ?? null;
    setParams({ edit: "" });
  });

  /** The client with the highest usage, or the only one to which the limit applies. */
  function clientOf({ definition, usage }: ListedLimit): string | undefined {
    const key = definition.each === "key" ? usage?.subject : definition.key;
    return key && !key.includes(":") ? `key:${key}` : (usage?.subject ?? definition.user ?? undefined);
  }
  function usedPart({ definition, usage }: ListedLimit): number {
    return Math.min(1, (usage?.amount ?? 0) / (amountOf(definition) ?? 1));
  }
</script>

<section class="panel" aria-label="Limits">
  <div class="panel-head">
    <h2>Limits</h2>
    <p class="text-muted text-xs">Troupe refuses a call that exceeds any of these limits.</p>
    {#if session.may("admin")}<button type="button" class="btn btn-primary ml-auto" onclick={() => (adding = true)}><Plus class="size-4" aria-hidden="true" />Add limit</button>{/if}
  </div>
  {#if !list.data}
    <Pending error={list.error} what="limits" again={list.read} />
  {:else if list.data.length === 0}
    <Empty title="No limits yet" icon={Gauge}>A limit restricts the number, concurrency or cost of tool calls, or the tokens or cost of language models. A limit can apply to all calls, or only to those of a user, group, key, server or tool.</Empty>
  {:else}
    <Table label="Limits">
      <thead>
        <tr>
          <th scope="col">Limit</th>
          <th scope="col" class="hidden md:table-cell">Applies to</th>
          <th scope="col">Current usage</th>
          <th scope="col" class="num hidden lg:table-cell">Last changed</th>
          <th scope="col"><span class="sr-only">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each list.data as limit (limit.name)}
          {const usage = $derived(usageText(limit))}
          {const part = $derived(usedPart(limit))}
          {const client = $derived(clientOf(limit))}
          <tr {...limit.name === param("show") && MARKED_IN_VIEW}>
            <td class="min-w-32 break-words">
              <span class="font-medium">{limit.name}</span> <Managed table="limits" name={limit.name} />
              <span class="text-muted block text-xs">{limitText(limit.definition)}</span>
              <span class="text-muted block text-xs md:hidden">{conditionsText(limit.definition)}</span>
              <MissingNames table="limits" name={limit.name} />
            </td>
            <td class="text-muted hidden break-words md:table-cell">{conditionsText(limit.definition)}</td>
            <td class="min-w-24">
              {#if usage}
                <span class="block text-xs break-words tabular-nums">{#if client}<a class="link" href={clientHref(client)}>{usage}</a>{:else}{usage}{/if}</span>
                <span class="bg-line mt-1 block h-1.5 max-w-40 overflow-hidden rounded-full" aria-hidden="true">
                  <span class={["block h-full rounded-full", part >= 1 ? "bg-bad" : part >= NEARLY_USED ? "bg-warn" : "bg-accent"]} style:width="{part * 100}%"></span>
                </span>
              {:else}<span class="text-faint">–</span>{/if}
            </td>
            <td class="num text-muted hidden whitespace-nowrap lg:table-cell" title="Changed by {limit.updated_by}">{moment(limit.updated_at)}</td>
            <td class="text-right">
              {#if session.may("admin")}<RowMenu name={limit.name} actions={{ Edit: () => (editing = limit), Remove: () => (removing = limit.name) }} />{/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
  {/if}
</section>

{#if adding || editing}
  <LimitDialog limit={editing} {known} onclose={() => ((adding = false), (editing = null))} onsaved={list.read} />
{/if}
{#if removing}
  {const name = $derived(removing)}
  <ConfirmChange title="Remove {name}" action="Remove" request={{ method: "DELETE", path: path`/limits/${name}` }} isGuarded ondone={list.read} onclose={() => (removing = null)}>
    <Managed table="limits" {name} warns />
    <p>All nodes stop applying this limit immediately.</p>
  </ConfirmChange>
{/if}
