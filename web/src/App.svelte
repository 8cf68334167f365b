<script lang="ts">
  import Router, { router } from "svelte-spa-router";
  import { isBelow } from "$lib/manual/addresses";
  import { param, setParams } from "$lib/query";
  import { redirect } from "$lib/redirect";
  import { askedFor, CONSENT, session } from "$lib/session.svelte";
  import Loading from "./components/Loading.svelte";
  import Shell from "./components/Shell.svelte";
  import Toasts from "./components/Toasts.svelte";
  import { publicRoutes } from "./routes";
  import CommandLogin from "./routes/CommandLogin.svelte";
  import ConsentPage from "./routes/ConsentPage.svelte";
  import Login from "./routes/Login.svelte";

  // An identity provider returns the browser to the bare address. Any other address is a newer request.
  session.load().then(() => session.me && router.location !== "/" && askedFor.take());
  $effect(() => {
    if (!session.me || router.location === "/login") return;
    if (router.location === "/") void redirect(askedFor.take() ?? session.home);
    // Every page accepts a login code, which must not stay in the history.
    else if (param("code")) setParams({ code: "" });
  });

  /** Keys that confirm or discard unfinished input are not for the page. Safari ends the composition first, and marks its key with 229. */
  function keepFromPage(event: KeyboardEvent) {
    if (event.isComposing || event.keyCode === 229) event.stopPropagation();
  }
</script>

<svelte:window onkeydowncapture={keepFromPage} />
{#if router.location === CONSENT && window.top !== window.self}
  <!-- A page around the frame could disguise the buttons. -->
{:else if !session.known || (session.me && router.location === "/")}
  <div class="grid h-full place-items-center"><Loading label="Loading" /></div>
{:else if session.me === null && isBelow(router.location, "/manual")}
  <main class="h-full"><Router routes={publicRoutes} /></main>
{:else if session.me === null || router.location === "/login"}
  <!-- A login link that is pasted into this tab changes only the query. -->
  {#key router.querystring}<Login />{/key}
{:else if router.location === CONSENT}
  {#key `${session.me.name} ${session.me.user} ${router.querystring}`}
    {#if new URLSearchParams(router.querystring ?? "").has("port")}<CommandLogin />{:else}<ConsentPage />{/if}
  {/key}
{:else}
  <Shell />
{/if}
<Toasts />
