<script lang="ts">
  import ArrowUp from "@lucide/svelte/icons/arrow-up";
  import Pencil from "@lucide/svelte/icons/pencil";
  import Square from "@lucide/svelte/icons/square";
  import { type Snippet, untrack } from "svelte";
  import { keepDraft, readDraft } from "$lib/chat/drafts";
  import type { Attachments } from "$lib/documents/attachments.svelte";
  import { count } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import { speech } from "$lib/voice/available.svelte";
  import type { Listening } from "$lib/voice/listening.svelte";
  import AttachMenu from "./AttachMenu.svelte";
  import FileTray from "./FileTray.svelte";
  import ListeningStrip from "./ListeningStrip.svelte";
  import MicrophoneButton from "./MicrophoneButton.svelte";
  import VoiceMenu from "./VoiceMenu.svelte";
  import VoiceSetup from "./VoiceSetup.svelte";

  let {
    draftKey,
    busy,
    lastTurnId,
    offersVoice,
    listening,
    attachments,
    onready,
    onsay,
    onstop,
    choices,
  }: {
    draftKey: string;
    busy: boolean;
    /** Only this turn can be replaced. */
    lastTurnId?: string;
    /** Whether administrators install missing speech models here. The empty chat has its own offer. */
    offersVoice: boolean;
    listening: Listening;
    attachments: Attachments;
    onready: () => Promise<boolean>;
    /** Sends a text, which may be the edited question of a turn. */
    onsay: (text: string, editedId?: string) => Promise<boolean>;
    onstop: () => Promise<void>;
    /** The choice of tools and model, below the text. */
    choices: Snippet;
  } = $props();

  /** Limit of the node for a message, in bytes of UTF-8. */
  const TEXT_BYTES_MAX = 32_768;

  let text = $state(untrack(() => readDraft(draftKey)));
  let area: HTMLTextAreaElement;
  /** Whether the question waits for files that are still processed. */
  let waiting = $state(false);
  /** The turn whose question is being edited, and the draft from before. */
  let editing = $state.raw<{ turnId: string; draft: string } | null>(null);
  const bytes = $derived(new TextEncoder().encode(text).length);
  const tooLong = $derived(bytes > TEXT_BYTES_MAX);

  $effect(() => keepDraft(draftKey, editing?.draft ?? text));
  $effect(() => {
    // The page may load after a menu was opened, which closes when it loses the focus.
    if (matchMedia("(hover: hover)").matches && !document.querySelector(":popover-open")) area.focus();
  });

  /** Opens a question for editing. Sending it replaces the turn, if that is still the last. */
  export function edit(turnId: string, question: string) {
    editing = { turnId, draft: editing?.draft ?? text };
    text = question;
    area.focus();
  }

  /** Puts back a question that was not sent, unless there is another text. */
  export function restore(question: string) {
    if (text === "") text = question;
  }

  function stopEditing() {
    text = editing?.draft ?? "";
    editing = null;
    area.focus();
  }

  async function send() {
    const said = text.trim();
    if (said === "" || busy || waiting || tooLong) return;
    waiting = true;
    const ready = await onready();
    waiting = false;
    if (!ready) return;
    const edited = editing;
    text = edited?.draft ?? "";
    editing = null;
    keepDraft(draftKey, text);
    if (await onsay(said, edited?.turnId)) return;
    editing = edited;
    text = said;
  }

  /** A text that is too long for a message becomes an attachment. */
  function paste(event: ClipboardEvent) {
    const file = new File([event.clipboardData?.getData("text/plain") ?? ""], "pasted-text.txt", { type: "text/plain" });
    if (file.size <= TEXT_BYTES_MAX) return;
    event.preventDefault();
    attachments.add([file]);
  }

  function keydown(event: KeyboardEvent) {
    if (event.key === "Escape" && editing) return stopEditing();
    if (event.key !== "Enter" || event.shiftKey) return;
    event.preventDefault();
    send();
  }
</script>

<form
  class="shrink-0 px-3 pb-3 md:px-6 md:pb-5"
  onsubmit={(event) => {
    event.preventDefault();
    send();
  }}
>
  <ListeningStrip {listening} />
  <div class="bg-surface border-line-strong focus-within:border-accent mx-auto max-w-3xl rounded-2xl border p-2 shadow-sm">
    {#if editing}
      <p class="text-muted flex items-center gap-2 px-2 pb-1 text-xs">
        <Pencil class="size-3.5 shrink-0" aria-hidden="true" />
        <span role="status">{editing.turnId === lastTurnId ? "Editing question. The new answer replaces the old one." : "The conversation has continued. This is sent as a new question."}</span>
        <button type="button" class="btn btn-quiet btn-small ml-auto" onclick={stopEditing}>Cancel</button>
      </p>
    {/if}
    <FileTray {attachments} />
    <div class="flex items-end gap-1 sm:gap-2">
      <AttachMenu {attachments} />
      <textarea
        bind:this={area}
        bind:value={text}
        rows="1"
        dir="auto"
        class="placeholder:text-faint field-sizing-content max-h-56 min-h-9 flex-1 resize-none bg-transparent py-1.5 leading-relaxed outline-none"
        placeholder="Ask a question"
        aria-label="Message"
        aria-describedby="composer-hint"
        aria-invalid={tooLong || undefined}
        readonly={waiting}
        onkeydown={keydown}
        onpaste={paste}
      ></textarea>
      {#if speech.listens}
        <MicrophoneButton {listening} />
        <VoiceMenu />
      {:else if offersVoice && speech.listens === false && session.may("admin")}
        <VoiceSetup />
      {/if}
      {#if busy}
        <button type="button" class="btn btn-icon rounded-xl" aria-label="Stop" title="Stop" onclick={onstop}><Square class="size-3.5 fill-current" aria-hidden="true" /></button>
      {:else}
        <button type="submit" class="btn btn-primary btn-icon rounded-xl" aria-label="Send" title="Send" disabled={text.trim() === "" || tooLong || waiting}>
          <ArrowUp class="size-4" aria-hidden="true" />
        </button>
      {/if}
    </div>
  </div>
  <div class="mx-auto mt-1 flex max-w-3xl items-center justify-between gap-3 px-2">
    <p id="composer-hint" class={["min-w-0 py-1 text-xs", tooLong ? "text-bad" : waiting ? "text-muted" : "text-faint hidden md:block"]}>
      {#if tooLong}Too long: {count(bytes)} bytes. The limit is {count(TEXT_BYTES_MAX)}.{:else if waiting}Processing the files, then sending the question …{:else}Press Enter to send, Shift+Enter for a new line{/if}
    </p>
    <div class="ml-auto flex min-w-0 items-center gap-3">{@render choices()}</div>
  </div>
</form>
