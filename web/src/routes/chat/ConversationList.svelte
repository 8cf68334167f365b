<script lang="ts">
  import Download from "@lucide/svelte/icons/download";
  import EllipsisVertical from "@lucide/svelte/icons/ellipsis-vertical";
  import Library from "@lucide/svelte/icons/library";
  import Pencil from "@lucide/svelte/icons/pencil";
  import Pin from "@lucide/svelte/icons/pin";
  import PinOff from "@lucide/svelte/icons/pin-off";
  import Plus from "@lucide/svelte/icons/plus";
  import ShieldQuestion from "@lucide/svelte/icons/shield-question-mark";
  import Trash2 from "@lucide/svelte/icons/trash-2";
  import { approvals } from "$lib/approvals/approvals.svelte";
  import { conversations } from "$lib/chat/conversations.svelte";
  import { type Group, groupsOf } from "$lib/chat/days";
  import { download, type Format } from "$lib/chat/export";
  import { now } from "$lib/clock.svelte";
  import { moment, plural } from "$lib/format";
  import { redirect } from "$lib/redirect";
  import { Resource } from "$lib/resource.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { ConversationSummary, FoundConversation } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import Loading from "../../components/Loading.svelte";
  import Menu from "../../components/Menu.svelte";
  import Problem from "../../components/Problem.svelte";
  import Search from "../../components/Search.svelte";

  let { current }: { current: string | null } = $props();

  const SEARCH_AFTER_MS = 250;
  const EXPORTS: { format: Format; text: string }[] = [
    { format: "markdown", text: "Export as Markdown" },
    { format: "json", text: "Export as JSON" },
  ];
  let search = $state("");
  let renaming = $state<string | null>(null);
  let title = $state("");
  let deleting = $state.raw<ConversationSummary | null>(null);

  /** Conversations whose texts match. Until the node responds, the list shows matching titles. */
  const texts = new Resource<FoundConversation[]>();
  const wanted = $derived(search.trim());
  /** A conversation is created before its first message, which may never arrive. */
  const begun = $derived(conversations.items.filter((item) => item.title !== "" || item.turns > 0 || item.id === current));
  const byTitle = $derived(conversations.items.filter((item) => item.title.toLowerCase().includes(wanted.toLowerCase())));
  const today = $derived(new Date(now()).setHours(0, 0, 0, 0));
  const groups = $derived<Group<FoundConversation>[]>(wanted === "" ? groupsOf(begun, today) : [{ name: "Search results", items: texts.data ?? byTitle }]);
  const isEmpty = $derived(groups.every(({ items }) => items.length === 0));

  $effect(() => {
    const text = wanted;
    conversations.items; // each change of the list may change the results
    if (text === "") return texts.clear();
    const later = setTimeout(() => void texts.load((signal) => conversations.search(text, signal)), SEARCH_AFTER_MS);
    return () => clearTimeout(later);
  });

  async function save(item: ConversationSummary, format: Format) {
    try {
      download(await conversations.whole(item.id), format);
    } catch (error) {
      toasts.failed("Conversation not exported", error);
    }
  }

  async function change(id: string, change: { title?: string; pinned?: boolean }) {
    try {
      await conversations.change(id, change);
    } catch (error) {
      toasts.failed("Conversation not changed", error);
    }
  }

  function rename(event: Event) {
    event.preventDefault();
    const id = renaming;
    renaming = null;
    if (id && title.trim()) change(id, { title: title.trim() });
  }

  async function remove(id: string) {
    await conversations.remove(id);
    if (id === current) await redirect("/chat");
  }

  function focusAndSelect(input: HTMLInputElement) {
    input.focus();
    input.select();
  }
</script>

<div class="border-line space-y-2 border-b p-3">
  <div class="flex gap-2">
    <a href="#/chat" class="btn flex-1"><Plus class="size-4" aria-hidden="true" />New conversation</a>
    <a href="#/documents" class="btn btn-icon" aria-label="Documents" title="Documents"><Library class="size-4" aria-hidden="true" /></a>
  </div>
  {#if approvals.own.length > 0}
    <a href="#/approvals" class="bg-warn-soft text-warn flex items-center gap-2 rounded-lg px-3 py-2 text-xs font-medium hover:underline">
      <ShieldQuestion class="size-4 shrink-0" aria-hidden="true" />{plural(approvals.own.length, "of your calls waits", "of your calls wait")} for approval
    </a>
  {/if}
  <Search bind:value={search} label="Search conversations" />
  {#if texts.error}<p class="text-bad text-xs" role="alert">{texts.error.message}</p>{/if}
</div>
<div class="min-h-0 flex-1 overflow-y-auto p-2">
  {#if conversations.error}
    <Problem error={conversations.error} again={conversations.read} />
  {:else if !conversations.data}
    <Loading />
  {:else if isEmpty}
    <p class="text-muted p-4 text-center text-sm">{wanted === "" ? "No conversations yet" : texts.loading || texts.data === undefined ? "Searching …" : "No matching conversations"}</p>
  {/if}
  {#each groups as { name, items } (name)}
    {#if items.length > 0}
      <p class="eyebrow px-3 pt-3 pb-1" aria-hidden="true">{name}</p>
      <ul class="space-y-0.5" aria-label={name}>
        {#each items as item (item.id)}
          <li class={["group relative flex items-center rounded-lg", item.id === current ? "bg-accent-soft" : "hover:bg-raised"]}>
            {#if renaming === item.id}
              <form class="flex-1 p-1" onsubmit={rename}>
                <input
                  class="field"
                  aria-label="Conversation title"
                  dir="auto"
                  maxlength="200"
                  bind:value={title}
                  {@attach focusAndSelect}
                  onblur={rename}
                  onkeydown={(event) => event.key === "Escape" && (renaming = null)}
                />
              </form>
            {:else}
              <a href="#/chat/{item.id}" aria-current={item.id === current ? "page" : undefined} class="min-w-0 flex-1 rounded-lg px-3 py-2">
                <span class="flex items-center gap-1.5 text-sm font-medium">
                  {#if item.pinned}<Pin class="text-accent size-3 shrink-0" aria-label="Pinned" />{/if}
                  <span class="truncate" dir="auto">{item.title || "New conversation"}</span>
                </span>
                {#if item.excerpt}<span class="text-muted line-clamp-2 text-xs break-words" dir="auto">{item.excerpt}</span>{/if}
                <span class={["block text-xs", item.id === current ? "text-muted" : "text-faint"]}>{moment(item.updated_at)}</span>
              </a>
              <div class="pr-1 opacity-0 group-focus-within:opacity-100 group-hover:opacity-100 pointer-coarse:opacity-100">
                <Menu label="Actions for {item.title || 'New conversation'}" triggerClass="btn btn-quiet btn-small btn-icon">
                  {#snippet trigger()}<EllipsisVertical class="size-4" aria-hidden="true" />{/snippet}
                  {#snippet children(close)}
                    <button
                      type="button"
                      class="btn btn-quiet w-full justify-start"
                      onclick={() => {
                        close();
                        title = item.title;
                        renaming = item.id;
                      }}><Pencil class="size-4" aria-hidden="true" />Rename</button
                    >
                    <button
                      type="button"
                      class="btn btn-quiet w-full justify-start"
                      onclick={() => {
                        close();
                        change(item.id, { pinned: !item.pinned });
                      }}
                    >
                      {#if item.pinned}<PinOff class="size-4" aria-hidden="true" />Unpin{:else}<Pin class="size-4" aria-hidden="true" />Pin{/if}
                    </button>
                    {#each EXPORTS as { format, text } (format)}
                      <button
                        type="button"
                        class="btn btn-quiet w-full justify-start"
                        onclick={() => {
                          close();
                          save(item, format);
                        }}><Download class="size-4" aria-hidden="true" />{text}</button
                      >
                    {/each}
                    <button
                      type="button"
                      class="btn btn-quiet text-bad w-full justify-start"
                      onclick={() => {
                        close();
                        deleting = item;
                      }}><Trash2 class="size-4" aria-hidden="true" />Delete</button
                    >
                  {/snippet}
                </Menu>
              </div>
            {/if}
          </li>
        {/each}
      </ul>
    {/if}
  {/each}
</div>

{#if deleting}
  {const target = $derived(deleting)}
  <Confirm title="Delete conversation" action="Delete" onconfirm={() => remove(target.id)} onclose={() => (deleting = null)}>
    <p>“<bdi>{target.title || "New conversation"}</bdi>” and its answers are deleted permanently.</p>
  </Confirm>
{/if}
