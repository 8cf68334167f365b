// Filters in the address of the page, so that links and the Back button keep them.
import { router } from "svelte-spa-router";
import { type Query, withQuery } from "./api";
import { redirect } from "./redirect";

export function param(name: string): string {
  return new URLSearchParams(router.querystring).get(name) ?? "";
}

/** The current address with other parameters; empty ones are removed. A list begins at its first page again. */
export function withParams(changes: Query): string {
  return withQuery(router.location, { ...Object.fromEntries(new URLSearchParams(router.querystring)), cursor: "", ...changes });
}

/** For what is typed: adds no entry to the history. */
export function setParams(changes: Query): void {
  void redirect(withParams(changes));
}

/** Attached to the button of a list that adds an item: an address with `add=ITEM` presses it once. The former page also sees the address. */
export const addsFromAddress = (item: "server" | "key" | "user" | "node") => (button: HTMLElement) => {
  if (param("add") !== item) return;
  setParams({ add: "" });
  button.click();
};
