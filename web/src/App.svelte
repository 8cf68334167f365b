<script lang="ts">
  import Router, { replace, router } from "svelte-spa-router";
  import { isBelow } from "$lib/manual/addresses";
  import { askedFor, CONSENT, session } from "$lib/session.svelte";
  import Loading from "./components/Loading.svelte";
  import Shell from "./components/Shell.svelte";
  import Toasts from "./components/Toasts.svelte";
  import { publicRoutes } from "./routes";
  import ConsentPage from "./routes/ConsentPage.svelte";
  import Login from "./routes/Login.svelte";

  session.load().then(() => {
    const location = session.me && askedFor.take();
    // An identity provider returns the browser to the start page. Any other address is a newer request.
    if (location && router.location === "/") replace(location);
  });
</script>

{#if router.location === CONSENT && window.top !== window.self}
  <!-- A page around the frame could disguise the buttons. -->
{:else if !session.known}
  <div class="grid h-full place-items-center"><Loading label="Loading" /></div>
{:else if session.me === null && isBelow(router.location, "/manual")}
  <main class="h-full"><Router routes={publicRoutes} /></main>
{:else if session.me === null || router.location === "/login"}
  <!-- A login link that is pasted into this tab changes only the query. -->
  {#key router.querystring}<Login />{/key}
{:else if router.location === CONSENT}
  {#key `${session.me.name} ${session.me.user} ${router.querystring}`}<ConsentPage />{/key}
{:else}
  <Shell />
{/if}
<Toasts />
