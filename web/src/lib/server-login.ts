import { registry } from "./registry";
import { toasts } from "./toasts.svelte";

/** Leaves the page for the login that all callers of a server share. */
export async function logInAt(server: string): Promise<void> {
  const started = await registry.logIn(server).catch((error) => void toasts.failed("Login not started", error));
  if (started?.url) location.assign(started.url);
}
