<script lang="ts">
  // The remedy of a warning or a failure: its button, or else its advice.
  import { router } from "svelte-spa-router";
  import { path, post, put, withQuery } from "$lib/api";
  import { CATALOG_PAGE } from "$lib/catalog";
  import { actorHref, clientHref, nodeHref, serverHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { remedyDialog } from "$lib/remedy-dialog.svelte";
  import { logInAt } from "$lib/server-login";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { Attention, Remedy, RemedyAction } from "$lib/types";
  import WithCode from "./WithCode.svelte";

  /** `subject` is a server or an actor. It is empty for a server that is not saved yet. */
  type About = Pick<Attention, "subject" | "node" | "tool" | "duration_ms"> & { code?: string };
  type Props = { remedy: Remedy; about: About; onchanged?: () => void; buttonClass?: string; adviceClass?: string };
  let { remedy, about, onchanged = () => {}, buttonClass, adviceClass }: Props = $props();

  /** The warnings whose cause is in the server's log. */
  const CODES_OF_LOG = ["server_crashing", "tools_lost"];

  const { subject, node, tool, duration_ms, code = "" } = $derived(about);
  const showsLog = $derived(CODES_OF_LOG.includes(code) && (session.may("operator") || session.manages([subject])));
  const isAdmin = session.may("admin");
  const change = (request: () => Promise<unknown>) => () => request().then(onchanged, (error) => toasts.failed("Nothing was changed", error));
  const openDialog = () => (remedyDialog.current = { remedy, server: subject, onsaved: onchanged });

  /** An address or a function; `false` if the viewer may not use it, and empty if the UI has no control. */
  const controls = $derived<Record<RemedyAction, string | (() => unknown) | false>>({
    set_secret: isAdmin && openDialog,
    edit_server: subject && session.manages([subject]) && openDialog,
    restart_server: subject && openDialog,
    log_in: subject && isAdmin && (() => logInAt(subject)),
    expect_duration: change(() => put(path`/servers/${subject}/tools/${tool ?? ""}/expected-duration`, { duration_ms })),
    resume_actor: change(() => post(withQuery(path`/actors/${subject}/resume`, { node }))),
    open_server: subject && serverHref(subject) + (showsLog ? "/log" : ""),
    open_client: clientHref(remedy.target ?? ""),
    open_actor: actorHref(subject, node),
    open_node: nodeHref(cluster.nameOf(node)),
    open_catalog: isAdmin && CATALOG_PAGE,
    open_tool_changes: isAdmin && "#/access/guards",
    open_language_models: isAdmin && "#/settings",
    open_users: isAdmin && "#/access",
    manual: "",
  });
  const control = $derived(controls[remedy.action]);
</script>

{#if typeof control === "function"}
  <button type="button" class={["btn btn-primary btn-small", buttonClass]} onclick={control}>{remedy.label}</button>
{:else if !control}
  <p class={["wrap-anywhere", adviceClass]}><b class="font-medium">{remedy.label}:</b> <WithCode text={control === false ? "ask an administrator" : remedy.advice} /></p>
{:else if control !== `#${router.location}`}
  <a class={["btn btn-primary btn-small", buttonClass]} href={control}>{remedy.label}</a>
{/if}
