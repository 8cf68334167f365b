// Addresses of the node. The page is at the root of the node, so relative addresses are right below any path of a reverse proxy.

/** The address at which this page reaches a path of the node, such as `/api/v1/me`. */
export function here(path: string): string {
  return new URL(`.${path}`, location.href).href;
}

/** The same for a WebSocket. */
export function socketHere(path: string): string {
  return here(path).replace(/^http/, "ws");
}

/** Whether only its own machine can reach a URL. */
export function isLoopback(url: string): boolean {
  return /^\w+:\/\/(localhost|127(\.\d+){3}|\[::1\])([:/]|$)/.test(url);
}
