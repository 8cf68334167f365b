<script lang="ts">
  // Warnings, each with links to its cause and the buttons that help: all of them, or those about a server, clients or a node.
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";
  import { del, path, post, put, withQuery } from "$lib/api";
  import { CATALOG_PAGE } from "$lib/catalog";
  import { actorHref, callsHref, clientHref, periodSince, serverHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { nameText } from "$lib/console/names";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import { TONES, toneOf } from "$lib/tone";
  import type { Attention } from "$lib/types";
  import Loading from "../../components/Loading.svelte";
  import RestartServer from "../registry/RestartServer.svelte";

  let { server, clients, node }: { server?: string; clients?: string[]; node?: string } = $props();

  const SHOWN_MAX = 6;
  let restarting = $state<string | null>(null);
  let showsAll = $state(false);

  const isAll = $derived(!server && !clients && !node);
  const warnings = $derived(cluster.warnings.filter((warning) => isAll || isMeant(warning)));
  const change = (request: () => Promise<unknown>) => () => request().then(cluster.read, (error) => toasts.failed("Nothing was changed", error));

  function isMeant(warning: Attention): boolean {
    if (clients) return clients.some((name) => name === warning.client || warning.clients?.includes(name));
    // The page of an offline server shows its last error to everyone.
    return node ? warning.node === node : warning.subject === server && warning.code !== "servers_offline";
  }

  /** Addresses or functions, by the text of their button. */
  function actionsOf({ code, subject, node, tool, client, clients: named = [], duration_ms, since }: Attention): Record<string, string | (() => unknown) | false | null> {
    const isAdmin = session.may("admin");
    const period = periodSince(since);
    const cause = { [server ? "Calls" : "Server"]: withQuery(serverHref(subject), { tool, period }) };
    const restart = !server && cluster.servers.has(subject) && (() => (restarting = subject));
    const pages = Object.fromEntries(named.filter((name) => !clients?.includes(name)).map((name) => [nameText(name, "client"), clientHref(name)]));
    switch (code) {
      case "calls_failing":
        return { ...cause, "Limit client": isAdmin && client && withQuery("#/access/limits", { key: client, server: subject }), Restart: restart };
      case "calls_slow":
        return { ...cause, "Mark as expected": change(() => put(path`/servers/${subject}/tools/${tool ?? ""}/expected-duration`, { duration_ms })) };
      case "callers_refused":
        // Requests without a valid key are counted, but have no records.
        return { ...pages, "Refused calls": callsHref({ view: "errors", outcome: "refused", client: named.length === 1 ? named[0] : "", period }) };
      case "calls_dropped":
        return { ...pages, Errors: callsHref({ view: "errors", period }) };
      case "servers_offline":
        return { Server: serverHref(subject), Log: `${serverHref(subject)}/log`, Restart: restart };
      case "suspended":
        return { Actor: actorHref(subject, node), Resume: change(() => post(withQuery(path`/actors/${subject}/resume`, { node }))) };
      case "entry_deprecated":
      case "entry_deleted":
        return { Server: serverHref(subject), Catalogue: isAdmin && CATALOG_PAGE };
      case "catalog_missing":
      case "catalog_stale":
      case "install_requests":
        return { Catalogue: isAdmin && CATALOG_PAGE };
      case "server_bound":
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

{#if warnings.length > 0}
  <section aria-label="Needs attention" class="panel">
    <h2 class="sr-only">Needs attention</h2>
    <ul class="divide-line divide-y">
      {#each showsAll ? warnings : warnings.slice(0, SHOWN_MAX) as warning, index (index)}
        {@const place = [cluster.several && cluster.nameOf(warning.node), !warning.id && !warning.text.includes(warning.subject) && warning.subject].filter(Boolean).join(", ")}
        <li class="flex flex-wrap items-center gap-x-3 gap-y-2 px-4 py-2 text-sm">
          <p class="flex min-w-0 flex-1 basis-72 gap-3">
            <TriangleAlert class="mt-0.5 size-4 shrink-0 {TONES[toneOf(warning.severity)].text}" aria-label={warning.severity} />
            <span class="min-w-0 break-words">{place && `${place}: `}{#each warning.text.split("`") as part, index (index)}{#if index % 2}<code class="font-mono text-xs">{part}</code>{:else}{part}{/if}{/each}</span>
          </p>
          <div class="ml-7 flex flex-wrap gap-2">
            {#each Object.entries(actionsOf(warning)) as [text, action] (text)}
              {#if typeof action === "function"}<button type="button" class="btn btn-small" onclick={action}>{text}</button>{:else if action}<a class="btn btn-small" href={action}>{text}</a>{/if}
            {/each}
            {#if warning.id}<button type="button" class="btn btn-quiet btn-small" onclick={change(() => del(path`/warnings/${warning.id ?? ""}`))}>Dismiss</button>{/if}
          </div>
        </li>
      {/each}
    </ul>
    {#if !showsAll && warnings.length > SHOWN_MAX}<button type="button" class="btn btn-quiet btn-small m-2" onclick={() => (showsAll = true)}>Show all {warnings.length}</button>{/if}
  </section>
{:else if isAll && !cluster.data}
  <Loading />
{:else if isAll}
  <p class="panel text-muted flex items-center gap-2 px-4 py-3 text-sm">{#if cluster.isOld}Warnings are unknown, because the node does not respond.{:else}<CircleCheck class="text-ok size-4" aria-hidden="true" />No warnings.{/if}</p>
{/if}
{#if restarting}<RestartServer name={restarting} onclose={() => (restarting = null)} />{/if}
