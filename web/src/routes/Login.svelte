<script lang="ts">
  // The sign-in page: a code from a login link, an API key, or an account. The page stores none of them; the node sets a cookie.
  import { router } from "svelte-spa-router";
  import { get, ProblemError } from "$lib/api";
  import { redirect } from "$lib/redirect";
  import { askedFor, CONSENT, session } from "$lib/session.svelte";
  import { namesOf } from "$lib/sign-in";
  import { toasts } from "$lib/toasts.svelte";
  import type { LoginOptions } from "$lib/types";
  import Loading from "../components/Loading.svelte";
  import Logo from "../components/Logo.svelte";
  import Problem from "../components/Problem.svelte";

  let key = $state("");
  let busy = $state(false);
  let error = $state<Error | null>(null);

  const query = new URLSearchParams(router.querystring ?? "");
  const code = query.get("code");
  /** The error code if the sign-in at an authorization server was refused. */
  const refused = query.get("refused")?.match(/^T\d{4}$/)?.[0];
  let options = $state<LoginOptions | null>(null);
  const names = $derived(namesOf(options?.accounts ?? []));
  // If this request fails, people can still enter a key.
  get<LoginOptions>("/login").then((found) => (options = found), () => {});
  // An invitation link that is opened in this tab replaces the client's request in the address.
  if (router.location === CONSENT) askedFor.keep(CONSENT, router.querystring);
  const isClientWaiting = $derived(router.location === CONSENT || (router.location === "/login" && askedFor.isConsent()));
  if (code) enter({ code });
  else if (session.me) leave();

  /** A code is valid once and must not stay in the history. A page that was requested before the sign-in stays open. */
  async function leave() {
    const location = askedFor.take();
    if (router.location === "/login") await redirect(location ?? session.home);
  }

  /** The person may have opened an invitation link in another tab. */
  async function noticeSignIn() {
    if (!isClientWaiting || busy) return;
    await session.load();
    if (session.me) await leave();
  }

  async function enter(credential: { code: string } | { key: string }) {
    busy = true;
    error = null;
    try {
      await session.login(credential);
      key = "";
      await leave();
    } catch (reason) {
      error = reason as Error;
      if (!session.me) return;
      toasts.failed(`The login link did not work, and you are still signed in as ${session.me.user ?? session.me.name}`, reason);
      await leave();
    } finally {
      busy = false;
    }
  }

  function submit(event: SubmitEvent) {
    event.preventDefault();
    if (key.trim()) enter({ key: key.trim() });
  }
</script>

<svelte:head><title>Sign in · Troupe</title></svelte:head>
<svelte:window onfocus={noticeSignIn} />
<main class="grid h-full place-items-center overflow-y-auto p-4">
  <div class="w-full max-w-sm">
    <div class="mb-6 flex flex-col items-center gap-3 text-center">
      <Logo class="size-14" />
      <h1 class="text-2xl">Troupe</h1>
      <p class="text-muted text-sm">{isClientWaiting ? "A client wants to connect to Troupe. Sign in to review its request. If you have an invitation link, open it in this browser and return to this tab." : "Sign in to Troupe"}</p>
    </div>
    <div class="panel p-5 shadow-float">
      {#if code && busy}
        <Loading label="Signing in" />
      {:else}
        {#if options?.accounts?.length}
          <div class="space-y-2">
            {#each options.accounts as account, index (account.url)}
              <!-- A person who was refused may have another account. -->
              <a class="btn btn-primary h-auto min-h-9 w-full py-1.5 whitespace-normal" href={account.url + (refused ? "&anew=true" : "")} onclick={() => askedFor.keep(router.location, router.querystring)}>
                <span class="min-w-0 break-words">Sign in at {names[index]}</span>
              </a>
            {/each}
          </div>
          <p class="text-muted my-4 text-center text-sm">or with an API key</p>
        {/if}
        <form class="space-y-4" onsubmit={submit}>
          {#if error}<Problem {error} what={code && !key ? "The login link did not work" : "Not signed in"} />{/if}
          {#if refused && !error}
            <Problem error={new ProblemError(401, `${refused === "T4002" ? "This account is not allowed to use Troupe" : "The sign-in failed"}. Administrators can see the reason in the audit log.`, refused)} what="Not signed in" />
          {/if}
          {#if session.trouble && !error}<Problem error={new Error(session.trouble)} again={() => session.load()} />{/if}
          <div>
            <label class="label" for="key">API key</label>
            <input id="key" class="field font-mono" type="password" autocomplete="off" spellcheck="false" placeholder="trp_…" aria-describedby="key-hint" bind:value={key} {@attach (input) => input.focus()} />
            <p id="key-hint" class="hint">No key? Open the login link that Troupe prints when it starts, or ask your administrator for a login link. Administrators create links with <code class="font-mono">troupe user invite NAME</code>, or with <code class="font-mono">troupe key login-link</code> for themselves.</p>
          </div>
          <button type="submit" class={["btn w-full", !options?.account_url && "btn-primary"]} disabled={busy || key.trim() === ""}>{busy ? "Signing in …" : "Sign in"}</button>
        </form>
      {/if}
    </div>
    <p class="mt-4 text-center text-sm"><a class="link" href="#/manual">Manual</a></p>
  </div>
</main>
