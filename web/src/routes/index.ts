// Which address shows which page. Every place is a chunk of its own.
import type { Component } from "svelte";
import type { RouteDefinition } from "svelte-spa-router";
import { wrap } from "svelte-spa-router/wrap";
import { callsAddress, tracesAddress } from "$lib/access/calls";
import { session } from "$lib/session.svelte";
import LoadFailed from "./LoadFailed.svelte";
import Moved from "./Moved.svelte";

// biome-ignore lint: pages take whatever parameters their address has
type Page = () => Promise<{ default: Component<any> }>;

const notFound: Page = () => import("./NotFound.svelte");

function page(load: Page) {
  const asyncComponent: Page = () => load().catch(() => ({ default: LoadFailed }));
  // No `loadingComponent`: the router would show it for ever if the address changes within the page while the chunk loads.
  return wrap({ asyncComponent });
}

/** The former address of a page. */
function moved(to: string | typeof tracesAddress) {
  return wrap({ component: Moved, props: { to } });
}

const registry = page(() => import("./registry/Registry.svelte"));
const server = page(() => import("./registry/ServerPage.svelte"));
const virtualServer = page(() => import("./virtual/VirtualPage.svelte"));
const virtualEditor = page(() => import("./virtual/VirtualEditor.svelte"));
const operations = page(() => import("./console/Console.svelte"));
const manual = page(() => import("./manual/Manual.svelte"));

/** The pages that need no sign-in. */
export const publicRoutes = { "/manual": manual, "/manual/*": manual };

export const routes: RouteDefinition = {
  "/chat/:id?": page(() => import("./chat/Chat.svelte")),
  "/accounts": page(() => import("./accounts/Accounts.svelte")),
  "/documents": page(() => import("./documents/DocumentLibrary.svelte")),
  "/documents/:id/:passage?": page(() => import("./documents/DocumentPage.svelte")),
  "/registry/servers/:name/:tab?": server,
  "/registry/new-virtual": virtualEditor,
  "/registry/virtual/:name/edit": virtualEditor,
  "/registry/virtual/:name/:tab?": virtualServer,
  "/registry/keys": moved("/access/keys"),
  "/registry/audit": moved("/access/audit"),
  "/registry/:tab?": registry,
  "/keys": page(() => import("./access/OwnKeys.svelte")),
  "/limits": page(() => import("./access/OwnLimits.svelte")),
  "/access/calls": moved(callsAddress),
  "/access/clients/:name": page(() => (session.watchesCalls ? import("./access/ClientPage.svelte") : notFound())),
  "/access/:tab?": page(() => import("./access/Access.svelte")),
  "/approvals": page(() => import("./approvals/Approvals.svelte")),
  "/connect": page(() => import("./start/ConnectClient.svelte")),
  "/console/cluster": moved("/console/nodes"),
  "/console/traffic": moved("/console/calls?view=servers"),
  "/console/outcomes": moved("/console/calls?view=outcomes"),
  "/console/supervision": moved("/console/actors?view=tree"),
  "/console/traces": moved(tracesAddress),
  "/console/dead-letters": moved("/console/actors?view=dead-letters"),
  "/console/:tab?/:id?": operations,
  "/settings/:tab?": page(() => import("./settings/Settings.svelte")),
  ...publicRoutes,
  "*": page(notFound),
};
