// Addresses in the manual. A page is named by its path in docs/ without ".md", such as "reference/errors". Pure.

/** The page that lists all others. */
export const CONTENTS = "README";

/** The only page whose file is beside docs/, and not in it. */
export const CHANGELOG = "CHANGELOG";

/** The page of the manual for each route of the UI. The first route that fits applies. */
export const PAGE_OF_ROUTE: Record<string, string> = {
  "/chat": "chat",
  "/documents": "documents",
  "/accounts": "credentials",
  "/connect": "clients",
  "/keys": "users",
  "/limits": "limits",
  "/approvals": "approvals",
  "/settings/setup": "setup",
  "/settings": "language-models",
  "/registry/catalog": "catalog",
  "/registry/secrets": "credentials",
  "/registry/virtual": "virtual-servers",
  "/registry/new-virtual": "virtual-servers",
  "/registry": "servers",
  "/access/rules": "rules",
  "/access/matrix": "rules",
  "/access/limits": "limits",
  "/access/guards": "guards",
  "/access/audit": "audit",
  "/access": "users",
  "/console/nodes": "cluster",
  "/console": "console",
};

export function manualHref(page = CONTENTS, heading = ""): string {
  const path = page === CONTENTS ? "#/manual" : `#/manual/${page}`;
  return heading ? `${path}?heading=${heading}` : path;
}

export function errorHref(code: string): string {
  return manualHref("reference/errors", code.toLowerCase());
}

/** The address of the page that explains a route of the UI. */
export function helpHref(location: string): string {
  const found = Object.entries(PAGE_OF_ROUTE).find(([route]) => isBelow(location, route));
  return manualHref(found?.[1]);
}

export function isBelow(location: string, route: string): boolean {
  return `${location}/`.startsWith(`${route}/`);
}
