<script lang="ts">
  // Gives `troupe login` a key of the signed-in person. The key goes only to a port of this computer.
  import { router } from "svelte-spa-router";
  import { keys } from "$lib/access/api";
  import { attention } from "$lib/attention.svelte";
  import { askedFor, session } from "$lib/session.svelte";
  import Logo from "../components/Logo.svelte";
  import Problem from "../components/Problem.svelte";

  const query = new URLSearchParams(router.querystring ?? "");
  const port = query.get("port")?.match(/^\d{1,5}$/)?.[0];
  const person = $derived(session.me?.user ?? session.me?.name ?? "");
  const reader = attention(() => true);
  let busy = $state(false);
  let error = $state.raw<Error | null>(null);

  askedFor.take();

  function answer(fields: Record<string, string>) {
    location.replace(`http://127.0.0.1:${port}/?${new URLSearchParams({ state: query.get("state") ?? "", ...fields })}`);
  }

  async function allow() {
    busy = true;
    error = null;
    try {
      // Each key needs a name of its own, and a person's name may have characters that a key's cannot.
      const name = `troupe login ${new Date().toISOString().slice(0, 10)} ${Math.random().toString(36).slice(2, 8)}`;
      const { id, key } = await keys.add({ name, role: session.me?.role ?? "user", user: session.me?.user ?? undefined, for_caller: !session.me?.user });
      answer({ id, key });
    } catch (reason) {
      error = reason as Error;
      busy = false;
    }
  }
</script>

<svelte:head><title>Log in from a terminal · Troupe</title></svelte:head>
<svelte:window onfocus={() => session.load()} />
<main class="grid h-full place-items-center overflow-y-auto p-4">
  <div class="w-full max-w-md min-w-0 wrap-anywhere">
    <div class="mb-6 flex flex-col items-center gap-3 text-center">
      <Logo class="size-14" />
      <h1 class="text-2xl">Log in from a terminal?</h1>
    </div>
    <div class="panel shadow-float space-y-4 p-5 text-sm">
      {#if port}
        <p>The command gets an API key of <b><bdi>{person}</bdi></b> with the role {session.me?.role}, and can do all that you can. You can revoke the key under “API keys and clients”.</p>
        <p class="bg-warn-soft text-warn rounded-lg px-3 py-2">Continue only if you have just run <code>troupe login</code> on this computer. Troupe cannot verify which program receives the key.</p>
        {#if error}<Problem {error} what="The key was not created" />{/if}
        <div class="flex gap-3">
          <button type="button" class="btn flex-1" disabled={busy} onclick={() => answer({})}>Deny</button>
          <button type="button" class="btn btn-primary flex-1" disabled={busy || !reader.isPaid} onclick={allow}>Allow</button>
        </div>
      {:else}
        <p>This link is damaged. Run <code>troupe login</code> again, and open the whole link that it prints.</p>
      {/if}
    </div>
  </div>
</main>
