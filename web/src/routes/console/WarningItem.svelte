<script lang="ts">
  // One warning: its title, its cause, and the control of the remedy that the node has chosen.
  import Info from "@lucide/svelte/icons/info";
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";
  import { router } from "svelte-spa-router";
  import { del, path, post, put, withQuery } from "$lib/api";
  import { CATALOG_PAGE } from "$lib/catalog";
  import { actorHref, callsHref, clientHref, periodSince, serverHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { moment } from "$lib/format";
  import { logInAt } from "$lib/server-login";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import { TONES, toneOf } from "$lib/tone";
  import type { Attention } from "$lib/types";
  import type { RemedyAction } from "$lib/types";

  let { warning, ondialog }: { warning: Attention; ondialog: () => void } = $props();

  const { id, subject, node, tool, remedy, since, severity } = $derived(warning);
  const isAdmin = session.may("admin");
  const change = (request: () => Promise<unknown>) => () => request().then(cluster.read, (error) => toasts.failed("Nothing was changed", error));
  const nodeHref = $derived(node ? `#/console/nodes/${cluster.nameOf(node)}` : "#/console/nodes");

  /** An address or a function; `false` if the viewer may not use it, and `undefined` if the UI has no control. */
  const controls = $derived<Record<RemedyAction, string | (() => unknown) | false | undefined>>({
    set_secret: isAdmin && ondialog,
    edit_server: session.manages([subject]) && ondialog,
    restart_server: ondialog,
    log_in: isAdmin && (() => logInAt(subject)),
    expect_duration: change(() => put(path`/servers/${subject}/tools/${tool ?? ""}/expected-duration`, { duration_ms: warning.duration_ms })),
    resume_actor: change(() => post(withQuery(path`/actors/${subject}/resume`, { node }))),
    open_server: serverHref(subject),
    open_client: clientHref(remedy?.target ?? ""),
    open_actor: actorHref(subject, node),
    open_node: nodeHref,
    open_catalog: isAdmin && CATALOG_PAGE,
    open_tool_changes: isAdmin && "#/access/guards",
    open_language_models: isAdmin && "#/settings",
    open_users: isAdmin && "#/access",
    manual: undefined,
  });
  const control = $derived(remedy && controls[remedy.action]);

  const detailsHref = $derived.by(() => {
    const period = periodSince(since);
    if (warning.scope === "client") return callsHref({ view: "errors", client: warning.clients?.length === 1 ? warning.clients[0] : "", period });
    if (warning.scope === "cluster" || warning.scope === "node") return subject ? actorHref(subject, node) : nodeHref;
    return subject && withQuery(serverHref(subject), { tool, period });
  });
  const facts = $derived([since && `Since ${moment(since)}`, warning.waits_for && `Waits for ${warning.waits_for}`].filter(Boolean));
  const Icon = $derived(severity === "info" ? Info : TriangleAlert);
</script>

{#snippet withCode(text: string)}{#each text.split("`") as part, index (index)}{#if index % 2}<code class="font-mono text-xs">{part}</code>{:else}{part}{/if}{/each}{/snippet}

<li class="flex flex-wrap items-center gap-x-3 gap-y-2 px-4 py-2 text-sm">
  <div class="flex min-w-0 flex-1 basis-72 gap-3">
    <Icon class="mt-0.5 size-4 shrink-0 {TONES[toneOf(severity)].text}" aria-label={severity} />
    <div class="min-w-0 wrap-anywhere">
      <div class="flex flex-wrap items-baseline gap-x-3">
        <h3 class="font-semibold">{#if detailsHref}<a class="hover:text-accent decoration-line-strong underline underline-offset-2" href={detailsHref}>{warning.title}</a>{:else}{warning.title}{/if}</h3>
        {#if cluster.several && node}<span class="chip">{cluster.nameOf(node)}</span>{/if}
        <p class={["text-muted text-xs", remedy && "max-sm:hidden"]}>{facts.join(" · ")}</p>
      </div>
      <p>{@render withCode(warning.reason)}</p>
      {#if remedy && !control}<p><b class="font-medium">{remedy.label}:</b> {@render withCode(control === false ? "ask an administrator" : remedy.advice)}</p>{/if}
    </div>
  </div>
  {#if control || id}
    <div class="ml-7 flex gap-2">
      {#if typeof control === "function"}
        <button type="button" class="btn btn-primary btn-small" onclick={control}>{remedy?.label}</button>
      {:else if control && control !== `#${router.location}`}
        <a class="btn btn-primary btn-small" href={control}>{remedy?.label}</a>
      {/if}
      {#if id}<button type="button" class="btn btn-quiet btn-small" onclick={change(() => del(path`/warnings/${id}`))}>Dismiss</button>{/if}
    </div>
  {/if}
</li>
