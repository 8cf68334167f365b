import { describe, expect, it } from "vitest";
import type { ConversationEvent, ToolCall, Turn } from "$lib/types";
import { applyEvent, isFinal, mergeHistory, openTurn } from "./turns";

function turn(id: string, change: Partial<Turn> = {}): Turn {
  return {
    id,
    correlation_id: "c",
    at: "2026-11-22T12:00:00.000Z",
    question: "what time is it?",
    answer: "",
    status: "routing",
    route: null,
    calls: [],
    duration_ms: null,
    problem: null,
    ...change,
  };
}

function play(events: ConversationEvent[], start: Turn[] = []): { turns: Turn[]; gaps: number } {
  let turns = start;
  let gaps = 0;
  for (const event of events) {
    const applied = applyEvent(turns, event);
    turns = applied.turns;
    if (applied.gap) gaps++;
  }
  return { turns, gaps };
}

const chunk = (offset: number, text: string): ConversationEvent => ({ event: "answer_chunk", turn_id: "1", offset, text });

describe("a turn by wire", () => {
  it("grows and ends", () => {
    const { turns, gaps } = play([
      { event: "turn_started", turn: turn("1") },
      { event: "turn_changed", turn: turn("1", { status: "calling" }) },
      chunk(0, "It is "),
      chunk(6, "noon."),
      { event: "turn_ended", turn: turn("1", { status: "answered", answer: "It is noon." }) },
    ]);
    expect(turns).toHaveLength(1);
    expect(turns[0]).toMatchObject({ status: "answered", answer: "It is noon." });
    expect(gaps).toBe(0);
  });

  it("keeps its text when it changes", () => {
    const { turns } = play([{ event: "turn_started", turn: turn("1") }, chunk(0, "It is"), { event: "turn_changed", turn: turn("1", { status: "calling" }) }]);
    expect(turns[0]).toMatchObject({ status: "calling", answer: "It is" });
  });

  it("ignores a piece heard twice and joins one that overlaps", () => {
    const { turns, gaps } = play([{ event: "turn_started", turn: turn("1") }, chunk(0, "It is "), chunk(0, "It is "), chunk(3, "is noon")]);
    expect(turns[0]?.answer).toBe("It is noon");
    expect(gaps).toBe(0);
  });

  it("takes the place of the turn that it replaces, and of those after it", () => {
    const before = [turn("1"), turn("2"), turn("3")];
    const { turns } = play([{ event: "turn_started", turn: turn("4", { replaces: "2" }) }, { event: "turn_started", turn: turn("5") }], before);
    expect(turns.map(({ id }) => id)).toEqual(["1", "4", "5"]);
  });

  it("reports a gap and a turn it does not know", () => {
    expect(play([{ event: "turn_started", turn: turn("1") }, chunk(4, "noon")]).gaps).toBe(1);
    expect(play([chunk(0, "noon")]).gaps).toBe(1);
  });
});

describe("a turn that pauses for an approval", () => {
  const approval = { calls: [], expires_at: "", number: 0, said: "One moment." };
  const paused = turn("1", { status: "approval_needed", answer: "One moment.\n\nMay I call this tool?", approval });
  const continued = turn("1", { status: "calling", answer: "One moment." });

  it("continues after the model's words", () => {
    const { turns, gaps } = play([{ event: "turn_changed", turn: continued }, chunk(11, " Sent.")], [paused]);
    expect([turns[0]?.answer, gaps]).toEqual(["One moment. Sent.", 0]);
  });

  it("continues after a reconnect", () => expect(mergeHistory([paused], [continued])).toEqual([continued]));

  it("ignores a history that an event has overtaken", () => {
    expect(mergeHistory([continued], [paused], new Set(["1"]))).toEqual([continued]);
    expect(mergeHistory([paused], [continued], new Set(["1"]))).toEqual([paused]);
  });
});

it("keeps a replaced turn that may have changed something, and reads the conversation again", () => {
  const before = [turn("1", { calls: [{ may_change: true } as ToolCall] }), turn("2")];
  const { turns, gaps } = play([{ event: "turn_started", turn: turn("3", { replaces: "1" }) }], before);
  expect(turns.map(({ id, is_replaced }) => [id, is_replaced])).toEqual([["1", true], ["3", undefined]]);
  expect(gaps).toBe(1);
});

describe("mergeHistory", () => {
  it("keeps what arrived while the history was on its way", () => {
    const live = [turn("1", { answer: "It is noon", status: "calling" }), turn("2")];
    const merged = mergeHistory(live, [turn("1", { answer: "It", status: "calling" })]);
    expect(merged.map(({ id, answer }) => [id, answer])).toEqual([
      ["1", "It is noon"],
      ["2", ""],
    ]);
  });

  it("keeps a call that an event reported while an older history was on its way", () => {
    const call = { server: "crm", tool: "delete_customer" } as ToolCall;
    const live = [turn("1", { status: "calling", calls: [call] })];
    const older = [turn("1", { answer: "One moment" })];
    expect(mergeHistory(live, older, new Set(["1"]))).toEqual([turn("1", { status: "calling", calls: [call], answer: "One moment" })]);
    expect(mergeHistory(live, [turn("1", { status: "answered" })], new Set(["1"]))[0]?.status).toBe("answered");
  });

  it("does not reopen a turn that has ended", () => {
    const merged = mergeHistory([turn("1", { status: "answered", answer: "noon" })], [turn("1", { status: "calling" })]);
    expect(merged[0]?.status).toBe("answered");
  });

  it("lets the read history win otherwise", () => {
    const merged = mergeHistory([turn("1", { answer: "partial", status: "calling" })], [turn("1", { status: "failed", answer: "" })]);
    expect(merged[0]).toMatchObject({ status: "failed", answer: "" });
  });
});

it("finds the open turn", () => {
  expect(openTurn([turn("1", { status: "answered" }), turn("2")])?.id).toBe("2");
  expect(openTurn([turn("1", { status: "nothing_fits" })])).toBeUndefined();
  expect(isFinal("cancelled")).toBe(true);
});
