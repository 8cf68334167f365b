<script lang="ts">
  import ArrowDown from "@lucide/svelte/icons/arrow-down";
  import { tick, untrack } from "svelte";
  import type { OpenConversation } from "$lib/chat/conversations.svelte";
  import type { ApprovalDecision, SayRequest, Turn } from "$lib/types";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";
  import Question from "./Question.svelte";
  import TurnView from "./TurnView.svelte";

  let {
    conversation,
    title,
    onsay,
    ondecide,
    onedit,
  }: { conversation: OpenConversation; title: string; onsay: (message: SayRequest) => Promise<boolean>; ondecide: (decision: ApprovalDecision, allowed: string[]) => Promise<boolean>; onedit: (turn: Turn) => void } = $props();

  const NEAR_PX = 80;
  const ABOVE_PX = 16;
  /** Turns that are drawn at first, and that are added when the person scrolls up. */
  const FIRST_TURNS = 30;
  const MORE_TURNS = 5;
  /** Earlier turns are added when the person scrolls this close to the top. */
  const EARLIER_PX = 1_000;

  /** Null after the conversation was closed, while a frame may still be pending. */
  let viewport: HTMLDivElement | null | undefined;
  let content: HTMLDivElement;
  /** What stays in view while the conversation grows: the last question with its answer, the end, or (null) the place to which the person scrolled. */
  let held = $state<"question" | "end" | null>("question");
  /** Whether there is more below. */
  let isMore = $state(false);
  /** The last scroll position that the page set. Any other position comes from the person. */
  let top = 0;
  /** The first visible turn, after the person has scrolled up; before, the thirtieth from the end. */
  let firstId = $state<string | null>(null);
  let isAdding = false;

  const turns = $derived(conversation.shown);
  const lastId = $derived(turns.at(-1)?.id);
  const first = $derived.by(() => {
    const found = firstId === null ? -1 : turns.findIndex(({ id }) => id === firstId);
    return found < 0 ? Math.max(0, turns.length - FIRST_TURNS) : found;
  });

  $effect(() => {
    const observer = new ResizeObserver(hold);
    observer.observe(content);
    if (viewport) observer.observe(viewport);
    return () => observer.disconnect();
  });

  // Shows the answer to a new question.
  $effect(() => {
    if (conversation.sending === null) return;
    held = "question";
    untrack(hold);
  });

  function hold() {
    if (!viewport) return;
    const end = viewport.scrollHeight - viewport.clientHeight;
    const last = content.lastElementChild;
    const question = last instanceof HTMLElement ? last.offsetTop - ABOVE_PX : end;
    if (held !== null) moveTo(held === "end" ? end : Math.min(end, question));
    isMore = end - viewport.scrollTop > NEAR_PX;
  }

  function moveTo(place: number) {
    if (!viewport) return;
    viewport.scrollTop = place;
    top = viewport.scrollTop;
  }

  function toEnd() {
    held = "end";
    hold();
  }

  function scrolled() {
    if (!viewport) return;
    const end = viewport.scrollHeight - viewport.clientHeight;
    isMore = end - viewport.scrollTop > NEAR_PX;
    // The page set this position, or the page has become shorter.
    if (Math.abs(viewport.scrollTop - Math.min(top, end)) <= 1) return;
    top = viewport.scrollTop;
    held = isMore ? null : "end";
    if (held !== null) return;
    firstId ??= turns[first]?.id ?? null;
    if (top < EARLIER_PX) void addEarlier();
  }

  async function addEarlier() {
    if (!viewport?.isConnected || isAdding || first === 0) return;
    isAdding = true;
    const fromEnd = viewport.scrollHeight - viewport.scrollTop;
    firstId = turns[Math.max(0, first - MORE_TURNS)]?.id ?? null;
    await tick();
    if (viewport) moveTo(viewport.scrollHeight - fromEnd);
    requestAnimationFrame(() => {
      isAdding = false;
      if (top < EARLIER_PX) void addEarlier();
    });
  }
</script>

<div class="relative min-h-0 flex-1">
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
  <div bind:this={viewport} class={["h-full overflow-y-auto contain-strict -outline-offset-2", held !== null && "[overflow-anchor:none]"]} onscroll={scrolled} tabindex="0" role="group" aria-label="Messages">
    <div bind:this={content} class="mx-auto max-w-3xl space-y-8 px-4 py-6 md:px-6">
      <h1 class="sr-only" dir="auto">{title}</h1>
      {#if conversation.error}
        <Problem error={conversation.error} what="The conversation could not be loaded" />
      {:else if !conversation.loaded && turns.length === 0 && !conversation.sending}
        <Loading />
      {/if}
      {#if first > 0}
        <p class="text-center"><button type="button" class="btn btn-small" onclick={addEarlier}>Show earlier messages</button></p>
      {/if}
      {#each turns.slice(first) as turn (turn.id)}
        <TurnView {turn} last={turn.id === lastId && !turn.is_replaced} {onsay} {ondecide} onreply={(reply) => conversation.reply(reply)} {onedit} />
      {/each}
      {#if conversation.sending !== null}
        <div class="flex justify-end"><Question text={conversation.sending.text} /></div>
      {/if}
    </div>
  </div>
  {#if isMore}
    <button type="button" class="btn absolute bottom-3 left-1/2 -translate-x-1/2 rounded-full shadow-float" onclick={toEnd}><ArrowDown class="size-4" aria-hidden="true" />Go to latest message</button>
  {/if}
</div>
