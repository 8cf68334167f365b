<script lang="ts">
  // Opens the new address of a page.
  import { untrack } from "svelte";
  import { router } from "svelte-spa-router";
  import { redirect } from "$lib/redirect";

  /** A function makes the whole address from the parameters of the former one. */
  let { to }: { to: string | ((query: Record<string, string>) => string) } = $props();

  function address(): string {
    if (typeof to !== "string") return to(Object.fromEntries(new URLSearchParams(router.querystring)));
    return router.querystring ? `${to}${to.includes("?") ? "&" : "?"}${router.querystring}` : to;
  }
  void redirect(untrack(address));
</script>
