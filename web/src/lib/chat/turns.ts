// The turns of a conversation, kept up to date from what the live connection tells. Pure.
import type { ConversationEvent, Turn, TurnStatus } from "$lib/types";

export type Applied = {
  turns: Turn[];
  /** A piece of an answer is missing, or turns were replaced: the conversation must be read again. */
  gap: boolean;
};

export function applyEvent(turns: Turn[], event: ConversationEvent): Applied {
  switch (event.event) {
    case "turn_started":
    case "turn_changed":
      return put(turns, event.turn, keepLongerAnswer);
    case "turn_ended":
      return put(turns, event.turn, (_, next) => next);
    case "answer_chunk": {
      const turn = turns.find((turn) => turn.id === event.turn_id);
      if (turn && isFinal(turn.status)) return { turns, gap: false };
      if (!turn || event.offset > turn.answer.length) return { turns, gap: true };
      if (event.offset + event.text.length <= turn.answer.length) return { turns, gap: false }; // heard before
      const answer = turn.answer.slice(0, event.offset) + event.text;
      return { turns: turns.map((other) => (other === turn ? { ...turn, answer } : other)), gap: false };
    }
    default:
      return { turns, gap: false };
  }
}

/**
 * Takes over a history that was read, without losing what arrived by wire while it was on its way. `heard` are the turns that events have
 * described since the request began: its response may be older, and no later event would repeat what it lacks.
 */
export function mergeHistory(turns: Turn[], history: Turn[], heard: ReadonlySet<string> = new Set()): Turn[] {
  const merged = history.map((read) => {
    const known = turns.find((turn) => turn.id === read.id);
    if (!known) return read;
    // A turn can leave a pause and enter another, so the status does not tell which is newer.
    if (isPaused(read)) return heard.has(read.id) ? known : read;
    if (isFinal(read.status)) return read;
    if (isPaused(known)) return heard.has(read.id) ? known : read;
    if (isFinal(known.status)) return known;
    return heard.has(read.id) ? keepLongerAnswer(read, known) : keepLongerAnswer(known, read);
  });
  const lastRead = history.at(-1)?.id ?? "";
  return [...merged, ...turns.filter((turn) => turn.id > lastRead && !history.some((read) => read.id === turn.id))];
}

function isPaused(turn: Turn): boolean {
  return turn.status === "approval_needed";
}

/** Whether the turn has ended, or pauses for an approval. */
export function isFinal(status: TurnStatus): boolean {
  return status !== "routing" && status !== "calling";
}

/** The turn that is being answered, if any. */
export function openTurn(turns: Turn[]): Turn | undefined {
  return turns.findLast((turn) => !isFinal(turn.status));
}

/** The answer without a request for approval. */
export function wordsOf(turn: Turn): string {
  return turn.approval ? (turn.approval.said ?? "") : turn.answer;
}

/** The turns that stay when this one and all later ones are replaced. IDs are in the order of time. */
export function afterReplacing(turns: Turn[], first: string | null | undefined): Turn[] {
  if (first == null) return turns;
  return turns.flatMap((turn) => {
    if (turn.id < first || turn.is_replaced) return [turn];
    return turn.calls.some((call) => call.may_change) ? [{ ...turn, is_replaced: true }] : [];
  });
}

function put(turns: Turn[], turn: Turn, choose: (known: Turn, next: Turn) => Turn): Applied {
  const index = turns.findIndex((known) => known.id === turn.id);
  // The node decides which of the replaced turns stay.
  if (index < 0) return { turns: [...afterReplacing(turns, turn.replaces), turn], gap: turn.replaces != null };
  return { turns: turns.with(index, choose(turns[index]!, turn)), gap: false };
}

function keepLongerAnswer(known: Turn, next: Turn): Turn {
  // The answer of a paused turn ends with the request for approval, which the continued turn drops.
  if (isPaused(known) || isFinal(next.status) || next.answer.length >= known.answer.length) return next;
  return { ...next, answer: known.answer };
}
