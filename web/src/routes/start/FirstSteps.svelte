<script lang="ts">
  // For administrators, until all steps are done or the list is hidden.
  import Circle from "@lucide/svelte/icons/circle";
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import { get } from "$lib/api";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { ClusterStatus, KeyInfo, Page } from "$lib/types";

  const HIDDEN = "first-steps-hidden";
  const steps = new Resource<{ text: string; href: string; isDone: boolean }[]>();

  if (session.may("admin") && !localStorage.getItem(HIDDEN)) void steps.load(read);

  async function read() {
    const total = async (path: string) => (await get<Page<unknown>>(path, { limit: 1 })).total;
    const [servers, chats, users, keys, cluster] = await Promise.all([total("/servers"), total("/conversations"), total("/users"), get<Page<KeyInfo>>("/keys"), get<ClusterStatus>("/cluster")]);
    return [
      { text: "Add a server", href: "#/registry/catalog", isDone: servers > 1 }, // one is built in
      { text: "Ask a question", href: "#/chat", isDone: chats > 0 },
      { text: "Connect a client", href: "#/connect", isDone: keys.items.some(({ role, last_used_at }) => role === "user" && last_used_at) },
      { text: "Invite a user", href: "#/access", isDone: users > 0 },
      { text: "Add a node", href: "#/console/nodes", isDone: cluster.members.length > 1 },
    ];
  }
  function hide() {
    localStorage.setItem(HIDDEN, "true");
    steps.clear();
  }
</script>

{#if steps.data?.some(({ isDone }) => !isDone)}
  <section class="panel" aria-label="First steps">
    <div class="panel-head"><h2>First steps</h2><button type="button" class="btn btn-quiet btn-small ml-auto" onclick={hide}>Hide</button></div>
    <ol class="grid grid-cols-2 gap-x-8 sm:flex sm:flex-wrap px-4 py-2 text-sm">
      {#each steps.data as { text, href, isDone } (text)}
        <li class="flex items-center gap-2 py-1">
          {#if isDone}<CircleCheck class="text-ok size-4" role="img" aria-label="done" />{:else}<Circle class="text-faint size-4" aria-hidden="true" />{/if}
          <a class="link" {href}>{text}</a>
        </li>
      {/each}
    </ol>
  </section>
{/if}
