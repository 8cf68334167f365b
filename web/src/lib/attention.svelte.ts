// Whether a person has looked at a page for long enough that a click on it is meant.
import { on } from "svelte/events";

/** Longer than a double click, whose second half another site could direct at a button. */
const ATTENTION_MS = 800;

/** Call it while a component starts. `isShown` says whether the page has its content. */
export function attention(isShown: () => boolean): { readonly isPaid: boolean } {
  const hasFocus = () => document.visibilityState === "visible" && document.hasFocus();
  let isInFront = $state(hasFocus());
  let isPaid = $state(false);
  $effect(() => on(window, "focus", () => (isInFront = hasFocus())));
  $effect(() => on(window, "blur", () => (isInFront = false)));
  $effect(() => on(document, "visibilitychange", () => (isInFront = hasFocus())));
  $effect(() => {
    if (!isInFront || !isShown()) return;
    const timer = setTimeout(() => (isPaid = true), ATTENTION_MS);
    return () => {
      clearTimeout(timer);
      isPaid = false;
    };
  });
  return {
    get isPaid() {
      return isPaid;
    },
  };
}
