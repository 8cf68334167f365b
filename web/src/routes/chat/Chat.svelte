<script lang="ts">
  import PanelLeft from "@lucide/svelte/icons/panel-left";
  import Plus from "@lucide/svelte/icons/plus";
  import UserPen from "@lucide/svelte/icons/user-pen";
  import { tick, untrack } from "svelte";
  import { push } from "svelte-spa-router";
  import { ProblemError } from "$lib/api";
  import { conversations, OpenConversation } from "$lib/chat/conversations.svelte";
  import { filesOfDraft, keepDraft, moveDraft, readDraft } from "$lib/chat/drafts";
  import { modelChoices } from "$lib/chat/models";
  import { isFinal } from "$lib/chat/turns";
  import { Attachments } from "$lib/documents/attachments.svelte";
  import { withoutDeleted } from "$lib/documents/deleted";
  import { dropZone } from "$lib/documents/drop";
  import { redirect } from "$lib/redirect";
  import { toasts } from "$lib/toasts.svelte";
  import type { ApprovalDecision, ApprovalRequest, ConversationPatch, SayRequest } from "$lib/types";
  import { Listening } from "$lib/voice/listening.svelte";
  import { player } from "$lib/voice/player.svelte";
  import { voiceSettings } from "$lib/voice/settings.svelte";
  import AllowedForGood from "./AllowedForGood.svelte";
  import AllowedTools from "./AllowedTools.svelte";
  import Composer from "./Composer.svelte";
  import ConversationList from "./ConversationList.svelte";
  import InstructionsDialog from "./InstructionsDialog.svelte";
  import ModelPicker from "./ModelPicker.svelte";
  import Thread from "./Thread.svelte";
  import ToolChoice from "./ToolChoice.svelte";
  import Welcome from "./Welcome.svelte";

  let { params }: { params?: { id?: string | null } } = $props();

  const NEW = "new";
  const CONVERSATION_FULL = "T5013";
  let listShown = $state(false);
  let instructionsShown = $state(false);
  /** The conversation that has refused a message because it is full. */
  let fullId = $state<string | null>(null);
  // The conversation that this page has just created, until its address is open.
  let fresh = $state.raw<OpenConversation | null>(null);

  const conversation = $derived(params?.id == null ? null : fresh?.id === params.id ? fresh : new OpenConversation(params.id));
  const summary = $derived(conversations.items.find((item) => item.id === conversation?.id));
  const lastTurnId = $derived(conversation?.turns.at(-1)?.id);
  const title = $derived(summary?.title || "New conversation");
  /** The virtual server and the language model that the next new conversation uses. */
  let forNew = $state<ConversationPatch>({});
  const chosen = $derived(conversation ? summary : forNew);
  /** Settles when the node has stored the last choice. A question must not overtake that choice. */
  let choiceStored: Promise<unknown> = Promise.resolve();
  const draftKey = $derived(conversation?.id ?? NEW);
  const attachments = $derived(filesOfDraft(draftKey, () => new Attachments()));
  /** Aborted when the person leaves the conversation. */
  let visit = new AbortController();
  const listening = new Listening(heard, speechStarted);
  /** The spoken question whose answer is read out, and the turn before it. */
  let askedAloud = $state.raw<{ words: string; after?: string } | null>(null);
  /** The turn that is read out, and its request for approval. What follows the decision is read out, too. */
  let aloud: { turnId: string; pause?: ApprovalRequest | null } | null = null;
  /** What the person has said while an answer was running. It is sent when that answer has ended. */
  let unsent = $state.raw<{ words: string; conversationId: string } | null>(null);
  /** Whether the person began to speak before the last answer had ended. Their words then approve nothing. */
  let interruptsAnswer = false;
  let dropping = $state(false);
  let composer = $state<Composer>();
  /** Whether the page was left. Work that continues must then read no `$derived` value. */
  let isClosed = false;

  conversations.read();

  $effect(() => conversation?.watch());
  $effect(() => {
    if (conversation?.deleted) redirect("/chat");
  });
  $effect(() => {
    draftKey;
    listShown = false;
    visit = new AbortController();
    return () => visit.abort(new Error("you left the conversation while its files were processed"));
  });

  $effect(() => () => {
    isClosed = true;
    listening.stop();
    player.stop();
  });
  $effect(() => {
    const last = conversation?.turns.at(-1);
    const asked = askedAloud;
    if (!last) return;
    const { id, question, answer, approval, status } = last;
    untrack(() => {
      if (question === asked?.words && id !== asked.after) {
        askedAloud = null;
        player.follow(id, "");
      } else if (aloud?.turnId !== id) {
        return;
      } else if (aloud.pause && aloud.pause.number !== approval?.number) {
        player.follow(id, aloud.pause.said ?? "");
      }
      aloud = { turnId: id, pause: approval };
      if (status === "cancelled") player.stop();
      else player.update(answer, isFinal(status));
    });
  });
  $effect(() => {
    if (!unsent) return;
    const { words, conversationId } = unsent;
    const isShown = conversation?.id === conversationId;
    if (isShown && (conversation?.open || conversation?.sending)) return;
    unsent = null;
    if (isShown) untrack(() => askAloud(words));
    else keepDraft(conversationId, [readDraft(conversationId), words].filter(Boolean).join("\n\n"));
  });

  /** Whether all attached files have been processed, and the same conversation is still open. */
  async function filesRead(): Promise<boolean> {
    const { signal } = visit;
    try {
      await attachments.settled(signal);
      signal.throwIfAborted();
      return true;
    } catch (error) {
      toasts.failed("Message not sent", error);
      return false;
    }
  }

  async function say(message: SayRequest): Promise<boolean> {
    let target = conversation;
    const isFirst = !target;
    try {
      if (!target) {
        const model = modelChoices.data?.find(({ name }) => name === forNew.model)?.name;
        target = new OpenConversation((await conversations.create({ virtual_server: forNew.virtual_server ?? undefined, model })).id);
        fresh = target;
        if (!isClosed) await push(`/chat/${target.id}`);
      }
      await choiceStored;
      await target.say(message);
      return true;
    } catch (error) {
      if (target && isFirst && !(await takeBack(target.id))) return true;
      if (target && error instanceof ProblemError && error.code === CONVERSATION_FULL) fullId = target.id;
      else toasts.failed("Message not sent", error);
      return false;
    }
  }

  /** Returns to the empty chat after a first message has failed. False if the message has arrived, and only the response was lost. */
  async function takeBack(id: string): Promise<boolean> {
    // If the node does not respond, the conversation stays there. The list leaves it out while it is empty.
    if (!(await conversations.removeIfEmpty(id).catch(() => true))) return false;
    if (!isClosed && draftKey === id) await redirect("/chat");
    return true;
  }

  /** Puts an unsent question back into the draft that it came from, unless that has another text. */
  async function restore(key: string, text: string) {
    await tick();
    if (!isClosed && draftKey === key) composer?.restore(text);
    else if (readDraft(key) === "") keepDraft(key, text);
  }

  /** Opens a new conversation with the unsent message, the tools and the model of a full one. */
  async function continueInNew(id: string) {
    moveDraft(id, NEW);
    forNew = { virtual_server: summary?.virtual_server, model: summary?.model };
    await push("/chat");
  }

  /** Sends a question with the attached files. An edited question keeps its own files, and replaces its turn if that is the last. */
  async function sayWithFiles(text: string, editedId?: string, client?: SayRequest["client"]): Promise<boolean> {
    // Another conversation may be open when the node responds.
    const [key, files] = [draftKey, attachments];
    const replaces = editedId === lastTurnId ? editedId : undefined;
    const attached = conversation?.turns.find((turn) => turn.id === editedId)?.attachments ?? [];
    const kept = attached.length > 0 ? await withoutDeleted(attached) : [];
    if (key !== draftKey) return false;
    const ids = new Set([...kept.map(({ id }) => id), ...files.ids]);
    const isSent = await say({ text, attachments: [...ids], replaces, client });
    if (isSent) files.clear();
    else if (editedId === undefined) await restore(key, text);
    return isSent;
  }

  async function ask(text: string, client?: SayRequest["client"]): Promise<boolean> {
    const key = draftKey;
    if (await filesRead()) return sayWithFiles(text, undefined, client);
    await restore(key, text);
    return false;
  }

  function choose(choice: ConversationPatch) {
    forNew = { ...forNew, ...choice };
    const id = conversation?.id;
    if (id === undefined) return;
    choiceStored = choiceStored
      .then(() => conversations.change(id, choice))
      .catch((error: unknown) => toasts.failed("Conversation not changed", error));
  }

  function speechStarted() {
    interruptsAnswer ||= player.stage !== "off" || conversation?.open !== undefined;
    player.stop();
    // Further changes must wait for the words. Other answers go on, because the sound may be only a noise.
    if (conversation?.open?.calls.some((call) => call.may_change)) void interrupt();
  }

  async function heard(words: string) {
    if (!conversation?.open && !conversation?.sending) return askAloud(words);
    const conversationId = conversation.id;
    await interrupt();
    unsent = { words: unsent ? `${unsent.words} ${words}` : words, conversationId };
  }

  async function askAloud(words: string) {
    const is_spoken = voiceSettings.values.answersAloud;
    const after = lastTurnId;
    const interrupts_answer = interruptsAnswer;
    interruptsAnswer = false;
    if ((await ask(words, { is_spoken, interrupts_answer })) && is_spoken) askedAloud = { words: words.trim(), after };
  }

  async function interrupt() {
    try {
      await conversation?.interrupt();
    } catch (error) {
      toasts.failed("Answer not stopped", error);
    }
  }

  function revoke(id: string, tool: string) {
    choiceStored = choiceStored
      .then(() => conversations.changeAllowed(id, (tools) => tools.filter((other) => other !== tool)))
      .catch((error: unknown) => toasts.failed("Tool is still allowed", error));
  }

  /** Sends a decision. The `allowed` tools need no further approval in this conversation. */
  async function decide(decision: ApprovalDecision, allowed: string[]): Promise<boolean> {
    const target = conversation;
    if (!target) return false;
    player.stop();
    try {
      await choiceStored;
      if (allowed.length > 0) await conversations.changeAllowed(target.id, (tools) => [...tools, ...allowed]);
      await target.decide(decision);
      return true;
    } catch (error) {
      toasts.failed("Decision not sent", error);
      return false;
    }
  }

  async function stop() {
    try {
      await conversation?.stop();
    } catch (error) {
      toasts.failed("Answer not stopped", error);
    }
  }
</script>

<svelte:head><title>{conversation ? title : "Chat"} · Troupe</title></svelte:head>
<!-- The list may have changed in another browser. -->
<svelte:window onfocus={conversations.read} onkeydown={(event) => event.key === "Escape" && (listShown = false)} />
<div class="grid h-full grid-cols-[minmax(0,1fr)] lg:grid-cols-[17.5rem_minmax(0,1fr)]">
  <aside
    aria-label="Conversations"
    class={["bg-surface border-line min-h-0 flex-col border-r lg:flex", listShown ? "fixed inset-y-0 left-0 z-30 flex w-80 max-w-[85vw] shadow-float md:left-19" : "hidden"]}
  >
    <ConversationList current={conversation?.id ?? null} />
  </aside>
  {#if listShown}
    <button type="button" class="fixed inset-0 z-20 bg-black/40 lg:hidden" aria-label="Hide conversations" onclick={() => (listShown = false)}></button>
  {/if}
  <section aria-label="Conversation" class="relative flex min-h-0 min-w-0 flex-col" {@attach dropZone((files) => attachments.add(files), (over) => (dropping = over))}>
    {#if dropping}
      <div class="bg-accent-soft/90 border-accent text-accent pointer-events-none absolute inset-2 z-10 grid place-items-center rounded-2xl border-2 border-dashed text-lg font-semibold">Drop files here to ask questions about them</div>
    {/if}
    <header class="border-line flex h-12 shrink-0 items-center gap-2 border-b px-3 lg:hidden">
      <button type="button" class="btn btn-quiet btn-icon" aria-label="Conversations" aria-expanded={listShown} onclick={() => (listShown = !listShown)}>
        <PanelLeft class="size-4" aria-hidden="true" />
      </button>
      <p class="min-w-0 flex-1 truncate text-sm font-semibold" dir="auto">{title}</p>
      <a href="#/chat" class="btn btn-quiet btn-icon" aria-label="New conversation"><Plus class="size-4" aria-hidden="true" /></a>
    </header>
    {#if conversation}
      {#key conversation.id}
        <Thread {conversation} {title} onsay={say} ondecide={decide} onedit={(turn) => composer?.edit(turn.id, turn.question)} />
      {/key}
    {:else}
      <Welcome {listening} usesAllTools={!forNew.virtual_server} onask={ask} />
    {/if}
    {#if conversation}
      {const id = $derived(conversation.id)}
      <div class="mx-auto w-full max-w-3xl shrink-0 px-3 md:px-6">
        {#if fullId === id}
          <div class="bg-warn-soft mb-2 flex flex-wrap items-center gap-2 rounded-lg p-3 text-sm" role="alert">
            <p class="min-w-0 flex-1 basis-56">This conversation is full. Your message was not sent.</p>
            <button type="button" class="btn" onclick={() => continueInNew(id)}>Continue in a new conversation</button>
          </div>
        {/if}
        {#if unsent}<p class="text-muted mb-2 text-sm break-words" role="status">“<bdi>{unsent.words}</bdi>” is sent when the running call has ended.</p>{/if}
        <AllowedTools tools={summary?.allowed_tools ?? []} onrevoke={(tool) => revoke(id, tool)} />
      </div>
    {/if}
    {#key draftKey}
      <Composer bind:this={composer} {draftKey} {lastTurnId} busy={conversation?.open !== undefined || conversation?.sending != null} offersVoice={conversation !== null} {listening} {attachments} onready={filesRead} onsay={sayWithFiles} onstop={stop}>
        {#snippet choices()}
          <ToolChoice chosen={chosen && (chosen.virtual_server ?? null)} onchoose={(virtual_server) => choose({ virtual_server })} />
          <ModelPicker chosen={chosen && (chosen.model ?? null)} onchoose={(model) => choose({ model })} />
          <button type="button" class="btn btn-quiet btn-small shrink-0" onclick={() => (instructionsShown = true)}>
            <UserPen class="size-3.5" aria-hidden="true" /><span class="max-sm:sr-only">Instructions</span>
          </button>
          <AllowedForGood />
        {/snippet}
      </Composer>
    {/key}
    <p class="sr-only" aria-live="polite">{conversation?.announcement ?? ""}</p>
  </section>
</div>
{#if instructionsShown}<InstructionsDialog onclose={() => (instructionsShown = false)} />{/if}
