// The list of one's conversations, and the one that is open: read over HTTP, kept current over the live connection.
import { del, get, patch, path, post, ProblemError } from "$lib/api";
import { exactInteger } from "$lib/approvals/arguments";
import { live } from "$lib/live.svelte";
import { poll } from "$lib/poll";
import { Resource } from "$lib/resource.svelte";
import type { ApprovalDecision, Conversation, ConversationPatch, ConversationSummary, FormReply, FoundConversation, LiveEvent, NewConversation, Page, SayRequest, Turn } from "$lib/types";
import { forgetDraft } from "./drafts";
import { afterReplacing, applyEvent, isFinal, mergeHistory, openTurn } from "./turns";

const POLL_MS = 1_500;
/** An unanswered question without news for this time is read again: the subscription may have begun after the last event. */
const QUIET_MS = 10_000;

/** What events have described since a request began. The response may be older. */
type Heard = { turns: Set<string>; summary: boolean };

type ListChange = { summary: ConversationSummary } | { deletedId: string };

class ConversationList extends Resource<ConversationSummary[]> {
  readonly items = $derived<ConversationSummary[]>(this.data ?? []);
  /** The live connection describes only the open conversation, so the tabs of a browser tell each other what they learn. */
  readonly #tabs = new BroadcastChannel("troupe.conversations");

  constructor() {
    super();
    this.#tabs.onmessage = ({ data }: MessageEvent<ListChange>) => this.#apply(data);
  }

  read = (): void => {
    void this.load(async (signal) => (await get<Page<ConversationSummary>>("/conversations", { limit: 500 }, { signal })).items);
  };

  async create(chosen: NewConversation): Promise<ConversationSummary> {
    const created = await post<ConversationSummary>("/conversations", chosen);
    this.put(created);
    return created;
  }

  async change(id: string, change: ConversationPatch): Promise<void> {
    this.put(await patch<ConversationSummary>(path`/conversations/${id}`, change));
  }

  /** Changes the tools whose calls need no approval in a conversation. */
  async changeAllowed(id: string, change: (tools: string[]) => string[]): Promise<void> {
    const before = this.items.find((item) => item.id === id)?.allowed_tools ?? [];
    await this.change(id, { allowed_tools: [...new Set(change(before))] });
  }

  /** Those whose title, questions or answers contain the text. */
  async search(text: string, signal: AbortSignal): Promise<FoundConversation[]> {
    return (await get<Page<FoundConversation>>("/conversations", { search: text, limit: 100 }, { signal })).items;
  }

  whole(id: string): Promise<Conversation> {
    return get<Conversation>(path`/conversations/${id}`);
  }

  async remove(id: string): Promise<void> {
    await del(path`/conversations/${id}`);
    this.drop(id);
  }

  /** Deletes a conversation unless a message has arrived in it. Returns whether it did. */
  async removeIfEmpty(id: string): Promise<boolean> {
    const isEmpty = (await this.whole(id)).history.length === 0;
    if (isEmpty) await this.remove(id);
    return isEmpty;
  }

  put(summary: ConversationSummary): void {
    this.#share({ summary });
  }

  drop(deletedId: string): void {
    this.#share({ deletedId });
  }

  #share(change: ListChange): void {
    this.#apply(change);
    this.#tabs.postMessage(change);
  }

  #apply(change: ListChange): void {
    if ("summary" in change) {
      this.update((items) => [change.summary, ...(items ?? []).filter((item) => item.id !== change.summary.id)]);
    } else {
      forgetDraft(change.deletedId);
      this.update((items) => items?.filter((item) => item.id !== change.deletedId));
    }
  }
}

export const conversations = new ConversationList();

export class OpenConversation {
  turns = $state.raw<Turn[]>([]);
  loaded = $state(false);
  error = $state.raw<Error | null>(null);
  deleted = $state(false);
  /** The announcement for screen readers once an answer is complete. */
  announcement = $state("");
  /** A message on its way that is not yet a turn. */
  sending = $state.raw<SayRequest | null>(null);
  /** The turns without those that the message on its way replaces. */
  readonly shown = $derived(afterReplacing(this.turns, this.sending?.replaces));

  readonly open = $derived(openTurn(this.turns));

  /** The turns with every piece of the answer; the page draws them once a frame. */
  #latest: Turn[] = [];
  #frame = 0;
  /** One for each running request. */
  readonly #requests = new Set<Heard>();
  /** The time of the last event, or of the last request. */
  #newsAt = 0;
  /** The number of the last request, and of the latest whose response was used. */
  #requested = 0;
  #used = 0;
  #isWatched = false;

  constructor(readonly id: string) {}

  /** Reads and listens until the returned function is called. */
  watch(): () => void {
    const unhear = live.on(`conversations/${this.id}`, (event) => this.#hear(event), () => void this.#read());
    const isBehind = () => live.lost || performance.now() - this.#newsAt > QUIET_MS;
    const fallBack = poll(POLL_MS, () => isBehind() && (this.open || this.sending !== null) && void this.#read());
    this.#isWatched = true;
    void this.#read();
    return () => {
      this.#isWatched = false;
      unhear();
      fallBack();
    };
  }

  /** Sends a message, which may replace the last turn. */
  async say(message: SayRequest): Promise<void> {
    this.sending = message;
    try {
      if (message.replaces) await this.#checkIsLast(message.replaces);
      await this.#send(message, Intl.DateTimeFormat().resolvedOptions().timeZone);
    } catch (error) {
      this.sending = null;
      throw error;
    }
    // The live connection normally delivers the turn first; this request covers a lost connection, and a conversation that was left.
    if (live.state !== "open" || !this.#isWatched) await this.#read();
  }

  /** Approves or rejects the calls at which the last turn pauses. */
  async decide(decision: ApprovalDecision): Promise<void> {
    await post(path`/conversations/${this.id}/approval`, decision);
    if (live.state !== "open") await this.#read();
  }

  /** Replies to the form of a server. */
  async reply(reply: FormReply): Promise<void> {
    await post(path`/conversations/${this.id}/form`, reply);
    if (live.state !== "open") await this.#read();
  }

  async stop(): Promise<void> {
    await post(path`/conversations/${this.id}/cancel`);
    if (live.state !== "open") await this.#read();
  }

  /** Ends the answer. A running call that may change something finishes first. */
  async interrupt(): Promise<void> {
    await post(path`/conversations/${this.id}/interrupt`);
    if (live.state !== "open") await this.#read();
  }

  /** The node would also drop all later turns, of which this page may not have heard. */
  async #checkIsLast(turnId: string): Promise<void> {
    const { history } = await conversations.whole(this.id);
    if (history.at(-1)?.id === turnId) return;
    await this.#read();
    throw new Error("the conversation has continued elsewhere");
  }

  async #send(message: SayRequest, time_zone?: string): Promise<void> {
    const request: SayRequest = { ...message, client: { ...message.client, time_zone, shows_forms: true } };
    try {
      await post(path`/conversations/${this.id}/messages`, request);
    } catch (error) {
      const isZoneUnknown = time_zone !== undefined && error instanceof ProblemError && error.reason?.kind === "unknown_time_zone";
      if (!isZoneUnknown) throw error;
      await this.#send(message);
    }
  }

  #show(): void {
    cancelAnimationFrame(this.#frame);
    this.#frame = 0;
    this.turns = this.#latest;
  }

  async #read(): Promise<void> {
    const heard: Heard = { turns: new Set(), summary: false };
    const number = ++this.#requested;
    this.#requests.add(heard);
    this.#newsAt = performance.now();
    try {
      const { history, ...summary } = await get<Conversation>(path`/conversations/${this.id}`, undefined, { reviver: exactInteger });
      if (number < this.#used) return;
      this.#used = number;
      this.#latest = mergeHistory(this.#latest, history, heard.turns);
      this.#show();
      if (history.length > 0) this.sending = null;
      if (!heard.summary) conversations.put(summary);
      this.error = null;
    } catch (error) {
      this.error = error as Error;
    } finally {
      this.#requests.delete(heard);
      this.loaded = true;
    }
  }

  #hear(event: LiveEvent): void {
    if (event.topic !== "conversation") return;
    this.#newsAt = performance.now();
    for (const heard of this.#requests) {
      if ("turn" in event) heard.turns.add(event.turn.id);
      if (event.event === "summary_changed" || event.event === "deleted") heard.summary = true;
    }
    if (event.event === "summary_changed") conversations.put(event.summary);
    if (event.event === "deleted") {
      this.deleted = true;
      conversations.drop(this.id);
    }
    if (event.event === "turn_started") this.sending = null;
    const { turns, gap } = applyEvent(this.#latest, event);
    this.#latest = turns;
    if (event.event === "answer_chunk") this.#frame ||= requestAnimationFrame(() => this.#show());
    else this.#show();
    if (gap) void this.#read();
    const asking = event.event === "turn_changed" ? event.turn.calls.find((call) => call.form) : undefined;
    if (asking) this.announcement = `${asking.server} asks for your input`;
    if (event.event === "turn_ended" && isFinal(event.turn.status)) {
      this.announcement = `Answer: ${event.turn.answer.slice(0, 300) || event.turn.status}`;
    }
  }
}
