<script lang="ts">
  // The frame of every page: navigation, status of the node, account menu.
  import Activity from "@lucide/svelte/icons/activity";
  import BookOpen from "@lucide/svelte/icons/book-open";
  import Cable from "@lucide/svelte/icons/cable";
  import CircleUser from "@lucide/svelte/icons/circle-user";
  import Gauge from "@lucide/svelte/icons/gauge";
  import KeyRound from "@lucide/svelte/icons/key-round";
  import LogOut from "@lucide/svelte/icons/log-out";
  import MessageSquare from "@lucide/svelte/icons/message-square";
  import Monitor from "@lucide/svelte/icons/monitor";
  import Moon from "@lucide/svelte/icons/moon";
  import Plug from "@lucide/svelte/icons/plug";
  import Server from "@lucide/svelte/icons/server";
  import Settings from "@lucide/svelte/icons/settings";
  import ShieldQuestion from "@lucide/svelte/icons/shield-question-mark";
  import Sun from "@lucide/svelte/icons/sun";
  import Users from "@lucide/svelte/icons/users";
  import WifiOff from "@lucide/svelte/icons/wifi-off";
  import Router, { router } from "svelte-spa-router";
  import { approvals } from "$lib/approvals/approvals.svelte";
  import { questions } from "$lib/changes/questions.svelte";
  import { cluster } from "$lib/console/cluster.svelte";
  import { plural, shortId } from "$lib/format";
  import { live } from "$lib/live.svelte";
  import { helpHref } from "$lib/manual/addresses";
  import { redirect } from "$lib/redirect";
  import { remedyDialog } from "$lib/remedy-dialog.svelte";
  import { session } from "$lib/session.svelte";
  import { type Theme, theme } from "$lib/theme.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import { routes } from "../routes";
  import ChangeQuestion from "./ChangeQuestion.svelte";
  import ChangesByOthers from "./ChangesByOthers.svelte";
  import GoTo from "./GoTo.svelte";
  import Loading from "./Loading.svelte";
  import Logo from "./Logo.svelte";
  import Menu from "./Menu.svelte";
  import StatusStrip from "./StatusStrip.svelte";

  const THEMES = [
    { value: "system", text: "System", icon: Monitor },
    { value: "light", text: "Light", icon: Sun },
    { value: "dark", text: "Dark", icon: Moon },
  ] as const satisfies { value: Theme; text: string; icon: unknown }[];

  const location = $derived(router.location);
  const places = $derived(
    [
      { href: "/chat", text: "Chat", icon: MessageSquare, isShown: true, also: "/documents" },
      { href: "/registry", text: "Registry", icon: Server, isShown: true },
      // Few people approve calls: the place appears with the first request.
      { href: "/approvals", text: "Approvals", icon: ShieldQuestion, isShown: (approvals.data ?? []).length > 0 || location === "/approvals" },
      { href: "/console", text: "Console", icon: Activity, isShown: session.watchesCalls },
      { href: "/access", text: "Access", icon: Users, isShown: session.readsRules },
      { href: session.may("admin") ? "/settings" : "/settings/setup", text: "Settings", icon: Settings, isShown: session.plans },
    ].filter(({ isShown }) => isShown),
  );
  const toDecide = $derived(approvals.toDecide.length);
  const here = $derived(places.find(({ href, also }) => location.startsWith(href) || (also !== undefined && location.startsWith(also))));
  let main: HTMLElement;
  let isLoading = $state(false);
  let isSearching = $state(false);

  $effect(() => approvals.watch());
  // A remedy's dialog belongs to its page.
  $effect(() => {
    location;
    return () => (remedyDialog.current = null);
  });

  function skip(event: MouseEvent) {
    event.preventDefault();
    main.focus();
  }

  function keydown(event: KeyboardEvent) {
    if (event.key !== "k" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    isSearching = true;
  }

  async function logout() {
    try {
      await session.logout();
      await redirect("/login");
    } catch (error) {
      toasts.failed("Could not sign out", error);
    }
  }
</script>

<svelte:window onkeydown={keydown} />
{#if isSearching}<GoTo onclose={() => (isSearching = false)} />{/if}
{#each remedyDialog.current ? [remedyDialog.current] : [] as dialog (dialog)}
  {#await import("../routes/registry/RemedyDialog.svelte") then { default: RemedyDialog }}<RemedyDialog {dialog} />{/await}
{/each}
{#each questions.open.slice(0, 1) as open (open)}<ChangeQuestion {open} />{/each}
<a href="#main" class="btn btn-primary fixed top-2 left-2 z-50 -translate-y-20 focus:translate-y-0" onclick={skip}>Skip to content</a>
<div class="grid h-full grid-cols-[minmax(0,1fr)] grid-rows-[minmax(0,1fr)_auto] md:grid-cols-[4.75rem_minmax(0,1fr)] md:grid-rows-[minmax(0,1fr)]">
  <header class="bg-surface border-line order-2 flex items-center border-t px-2 md:order-none md:flex-col md:border-t-0 md:border-r md:px-0 md:py-3">
    <a href="#{session.home}" class="mb-4 hidden rounded-lg md:block" aria-label="Troupe, home"><Logo class="size-9" /></a>
    <nav aria-label="Main" class="flex-1 md:w-full">
      <ul class="flex justify-around md:flex-col md:gap-1 md:px-1.5">
        {#each places as place (place.href)}
          {const current = $derived(here === place)}
          {const waiting = $derived(place.href === "/approvals" ? toDecide : 0)}
          <li>
            <a
              href="#{place.href}"
              aria-current={current ? "page" : undefined}
              class={[
                "text-2xs flex flex-col items-center gap-1 rounded-lg px-0.5 py-2 font-medium transition-colors sm:px-3 md:px-0 md:py-2.5",
                current ? "text-accent md:bg-accent-soft" : "text-muted hover:text-ink hover:bg-raised",
              ]}
            >
              <span class="relative">
                <place.icon class="size-5" aria-hidden="true" />
                {#if waiting > 0}
                  <span class="bg-accent text-accent-ink text-2xs absolute -top-1.5 left-3 min-w-4 rounded-full px-1 text-center font-semibold tabular-nums" aria-hidden="true">{waiting}</span>
                {/if}
              </span>
              {place.text}{#if waiting > 0}<span class="sr-only">, {waiting} waiting</span>{/if}
            </a>
          </li>
        {/each}
      </ul>
    </nav>
    <a href="#/connect" aria-current={location === "/connect" ? "page" : undefined} class="btn btn-quiet text-2xs aria-[current]:text-accent h-auto flex-col gap-1 px-1 py-2 sm:px-3">
      <Cable class="size-5" aria-hidden="true" /><span class="text-center">Connect <span class="max-md:sr-only md:block">a client</span></span>
    </a>
    <!-- The bar of a phone has no room for this link: there it is in the menu. -->
    <a href={helpHref(location)} class="btn btn-quiet text-2xs hidden h-auto flex-col gap-1 px-2 py-2 md:flex"><BookOpen class="size-5" aria-hidden="true" />Manual</a>
    <Menu label="{session.me?.name}: account and appearance" place="beside" triggerClass="btn btn-quiet flex-col gap-1 h-auto px-2 py-2 text-2xs sm:px-4 md:px-2">
      {#snippet trigger()}
        <CircleUser class="size-5" aria-hidden="true" /><span class="max-w-16 truncate max-sm:sr-only">{session.me?.name}</span>
      {/snippet}
      {#snippet children(close)}
        <div class="px-3 py-2 text-sm">
          <p class="font-semibold">{session.me?.name}</p>
          <p class="text-muted text-xs">{session.me?.role} on node <span class="font-mono" title={session.me?.node_id}>{shortId(session.me?.node_id ?? "")}</span></p>
        </div>
        <fieldset class="border-line border-t px-3 py-2">
          <legend class="eyebrow float-left mb-1.5 w-full">Appearance</legend>
          <div class="bg-raised border-line clear-both flex rounded-lg border p-0.5">
            {#each THEMES as choice (choice.value)}
              <label
                class="text-muted has-checked:bg-surface has-checked:text-ink has-focus-visible:outline-accent flex h-7 flex-1 cursor-pointer items-center justify-center gap-1.5 rounded-md px-2 text-xs font-medium has-checked:shadow-sm has-focus-visible:outline-2"
              >
                <input type="radio" name="theme" class="sr-only" value={choice.value} checked={theme.current === choice.value} onchange={() => theme.choose(choice.value)} />
                <choice.icon class="size-3.5" aria-hidden="true" />{choice.text}
              </label>
            {/each}
          </div>
        </fieldset>
        <div class="border-line border-t pt-1">
          <a class="btn btn-quiet w-full justify-start" href="#/accounts" onclick={close}><Plug class="size-4" aria-hidden="true" />My accounts</a>
          <a class="btn btn-quiet w-full justify-start" href="#{session.may("admin") ? "/access/keys" : "/keys"}" onclick={close}>
            <KeyRound class="size-4" aria-hidden="true" />API keys and clients
          </a>
          <a class="btn btn-quiet w-full justify-start" href="#/limits" onclick={close}><Gauge class="size-4" aria-hidden="true" />My limits</a>
          <a class="btn btn-quiet w-full justify-start" href="#/approvals" onclick={close}><ShieldQuestion class="size-4" aria-hidden="true" />Approvals</a>
          <a class="btn btn-quiet w-full justify-start md:hidden" href={helpHref(location)} onclick={close}><BookOpen class="size-4" aria-hidden="true" />Manual</a>
          <button
            type="button"
            class="btn btn-quiet w-full justify-start"
            onclick={() => {
              close();
              logout();
            }}
          >
            <LogOut class="size-4" aria-hidden="true" />Sign out
          </button>
        </div>
      {/snippet}
    </Menu>
  </header>
  <div class="flex min-h-0 min-w-0 flex-col">
    <p role="status" class="sr-only">{toDecide > 0 ? `${plural(toDecide, "call waits", "calls wait")} for your approval` : ""}</p>
    {#if live.lost}
      <p role="status" class="bg-warn-soft text-warn flex items-center justify-center gap-2 px-4 py-1.5 text-xs font-medium">
        <WifiOff class="size-3.5" aria-hidden="true" />The connection to Troupe is lost. Reconnecting …
      </p>
    {/if}
    {#if session.me?.user}{#key session.me.user}<ChangesByOthers user={session.me.user} />{/key}{/if}
    {#if session.may("operator") && here?.href !== "/chat"}<StatusStrip onsearch={() => (isSearching = true)} />{/if}
    <main bind:this={main} id="main" tabindex="-1" class={["min-h-0 flex-1 outline-none", cluster.isOld && "grayscale"]}>
      {#if isLoading}<Loading />{/if}
      <Router {routes} onRouteLoading={() => (isLoading = true)} onRouteLoaded={() => (isLoading = false)} />
    </main>
  </div>
</div>
