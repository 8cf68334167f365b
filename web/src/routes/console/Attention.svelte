<script lang="ts">
  // Warnings, each with the buttons that help.
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";
  import { path, post, put, withQuery } from "$lib/api";
  import { CATALOG_PAGE } from "$lib/catalog";
  import { actorHref, serverHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import { TONES, toneOf } from "$lib/tone";
  import type { Attention } from "$lib/types";
  import Loading from "../../components/Loading.svelte";
  import RestartServer from "../registry/RestartServer.svelte";

  let { warnings }: { warnings: Attention[] } = $props();

  const SHOWN_MAX = 6;
  let restarting = $state<string | null>(null);
  let showsAll = $state(false);

  const change = (request: () => Promise<unknown>) => () => request().then(cluster.read, (error) => toasts.failed("Nothing was changed", error));

  /** Addresses or functions, by the text of their button. */
  function actionsOf({ code, subject, node, tool, client, duration_ms }: Attention): Record<string, string | (() => unknown) | false | null> {
    const isAdmin = session.may("admin");
    const calls = withQuery("#/console/calls", { server: subject, tool });
    const restart = (cluster.data?.servers ?? []).some(({ name }) => name === subject) && (() => (restarting = subject));
    switch (code) {
      case "calls_failing":
        return { Calls: calls, "Limit client": isAdmin && client && withQuery("#/access/limits", { key: client, server: subject }), Restart: restart };
      case "calls_slow":
        return { Calls: calls, "Mark as expected": change(() => put(path`/servers/${subject}/tools/${tool ?? ""}/expected-duration`, { duration_ms })) };
      case "servers_offline":
        return { Log: `${serverHref(subject)}/log`, Restart: restart };
      case "suspended":
        return { Actor: actorHref(subject, node), Resume: change(() => post(withQuery(path`/actors/${subject}/resume`, { node }))) };
      case "entry_deprecated":
      case "entry_deleted":
        return { Server: serverHref(subject), Catalogue: isAdmin && CATALOG_PAGE };
      case "catalog_missing":
      case "catalog_stale":
      case "install_requests":
        return { Catalogue: isAdmin && CATALOG_PAGE };
      case "server_waits_for_secret":
        return { Server: serverHref(subject) };
      case "account_not_linked":
      case "setup_folder":
        return {};
      case "tools_held":
        return { "Review changes": isAdmin && "#/access/guards" };
    }
    if (code.startsWith("language_model")) return { Settings: isAdmin && "#/settings" };
    if (subject.startsWith("node/")) return { Actor: actorHref(subject, node) };
    return node ? { Node: `#/console/nodes/${cluster.nameOf(node)}` } : { Nodes: "#/console/nodes" };
  }
</script>

<section aria-label="Needs attention" class="panel">
  <div class="panel-head"><h2>Needs attention</h2></div>
  {#if !cluster.data}
    <Loading />
  {:else if warnings.length === 0}
    <p class="text-muted flex items-center gap-2 px-4 py-3 text-sm">{#if cluster.isOld}Unknown, because the node does not respond.{:else}<CircleCheck class="text-ok size-4" aria-hidden="true" />No warnings.{/if}</p>
  {:else}
    <ul class="divide-line divide-y">
      {#each showsAll ? warnings : warnings.slice(0, SHOWN_MAX) as warning, index (index)}
        {@const place = [cluster.several && cluster.nameOf(warning.node), !warning.text.includes(warning.subject) && warning.subject].filter(Boolean).join(", ")}
        <li class="flex flex-wrap items-center gap-x-3 gap-y-2 px-4 py-2.5 text-sm">
          <p class="flex min-w-0 flex-1 basis-72 gap-3">
            <TriangleAlert class="mt-0.5 size-4 shrink-0 {TONES[toneOf(warning.severity)].text}" aria-label={warning.severity} />
            <span class="min-w-0 break-words">{place && `${place}: `}{#each warning.text.split("`") as part, index (index)}{#if index % 2}<code class="font-mono text-xs">{part}</code>{:else}{part}{/if}{/each}</span>
          </p>
          <div class="ml-7 flex flex-wrap gap-2">
            {#each Object.entries(actionsOf(warning)) as [text, action] (text)}
              {#if typeof action === "function"}<button type="button" class="btn btn-small" onclick={action}>{text}</button>{:else if action}<a class="btn btn-small" href={action}>{text}</a>{/if}
            {/each}
          </div>
        </li>
      {/each}
    </ul>
    {#if !showsAll && warnings.length > SHOWN_MAX}<button type="button" class="btn btn-quiet btn-small m-2" onclick={() => (showsAll = true)}>Show all {warnings.length}</button>{/if}
  {/if}
</section>
{#if restarting}<RestartServer name={restarting} onclose={() => (restarting = null)} />{/if}
