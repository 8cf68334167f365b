<script lang="ts">
  // The limits that apply to a user, or to the signed-in caller, with what is used and left.
  import { limits } from "$lib/access/api";
  import { amountText, conditionsText, limitText } from "$lib/access/limits";
  import { moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import Pending from "../../components/Pending.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Table from "../../components/Table.svelte";

  let { user }: { user?: string } = $props();

  const list = polled(10_000, (signal) => limits.usage(user, { signal }));
  const title = $derived(user === undefined ? "My limits" : `Limits of ${user.replace(/^(user|key):/, "")}`);
  const usedUpFirst = $derived((list.data ?? []).toSorted((one, other) => Number(other.left === 0) - Number(one.left === 0)));
</script>

{#if !list.data}
  <Pending error={list.error} what="limits" again={list.read} />
{:else if list.data.length === 0}
  <p class="text-muted px-4 py-3 text-sm">No limits apply</p>
{:else}
  <Table label={title}>
    <thead>
      <tr>
        <th scope="col">Limit</th>
        <th scope="col" class="num">Used</th>
        <th scope="col" class="num">Left</th>
        <th scope="col" class="num">Renews</th>
      </tr>
    </thead>
    <tbody>
      {#each usedUpFirst as limit (`${limit.name}/${limit.key}`)}
        {const href = $derived(`#/access/limits?show=${encodeURIComponent(limit.name)}`)}
        <tr>
          <td class="min-w-24 wrap-anywhere">
            {#if session.readsRecords}<a class="link font-medium" {href}>{limit.name}</a>{:else}<span class="font-medium">{limit.name}</span>{/if}
            {#if limit.left === 0}<StatusBadge status="used_up" />{/if}
            <span class="text-muted block text-xs">{limitText(limit.definition)}{limit.shared ? ", shared with other users" : ""}</span>
            <span class="text-muted block text-xs">{conditionsText({ ...limit.definition, key: limit.key })}</span>
            {#if session.may("admin")}<a class="btn btn-small mt-1.5" href="{href}&edit=true" aria-label="Edit {limit.name}">Edit</a>{/if}
          </td>
          <td class="num">{amountText(limit.used)}</td>
          <td class={["num", limit.left === 0 && "text-bad font-medium"]}>{amountText(limit.left)}</td>
          <td class="num text-muted">{limit.renews_at ? moment(limit.renews_at) : "–"}</td>
        </tr>
      {/each}
    </tbody>
  </Table>
{/if}
