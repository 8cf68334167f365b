import { describe, expect, it } from "vitest";
import { newPair, pairsOf } from "$lib/import/pairs";
import type { Problem, ServerAccount } from "$lib/types";
import { refersToAccount, valuesAfter } from "./entry";
import { isComplete } from "./login";
import { isConnectedSince, serverOfAccount, serversWithoutAccount } from "./needed";

const account = (change: Partial<ServerAccount> = {}): ServerAccount => ({ server: "tracker", title: "Tracker", is_connected: true, values: [], ...change });
const problem = (code: string, detail: string): Problem => ({ type: `/errors/${code}`, title: "", status: 409, detail, code });
const needed = (server: string): Problem => ({ ...problem("T3018", "not connected"), requires: { kind: "account", server } });

describe("calls without an account", () => {
  it("name the server of the account, which a virtual server hides", () => {
    expect(serverOfAccount(needed("my.tracker-2"))).toBe("my.tracker-2");
    expect(serverOfAccount(problem("T3008", "cancelled"))).toBeNull();
    const calls = [{ server: "desk", problem: needed("tracker") }, { server: "tracker", problem: needed("tracker") }, { server: "mail", problem: problem("T3018", "not connected") }];
    expect(serversWithoutAccount(calls)).toEqual(["tracker", "mail"]);
  });

  it("do not include calls that failed otherwise", () => {
    expect(serversWithoutAccount([{ server: "time" }, { server: "time", problem: problem("T3008", "cancelled") }])).toEqual([]);
  });
});

it("takes credentials from before a failed call for revoked", () => {
  const renewed = account({ renewed_at: "2026-03-01T10:00:00Z" });
  expect(isConnectedSince(renewed, "2026-03-01T09:59:00Z")).toBe(true);
  expect(isConnectedSince(renewed, "2026-03-01T10:01:00Z")).toBe(false);
  expect(isConnectedSince(account({ is_connected: false }), "2026-03-01T09:59:00Z")).toBe(false);
});

it("notices that a login was not completed", () => {
  const login = { server: "tracker", renewedAt: "2026-03-01T10:00:00Z", chat: null };
  expect(isComplete(login, account({ renewed_at: "2026-03-01T10:00:00Z" }))).toBe(false);
  expect(isComplete(login, account({ renewed_at: "2026-03-01T10:05:00Z" }))).toBe(true);
  expect(isComplete({ ...login, renewedAt: null }, account({ is_connected: false }))).toBe(false);
});

it("finds values that each caller enters, also saved ones", () => {
  const saved = { Authorization: "Bearer ${secret:mine/token}", "X-Team": "${secret:team}" };
  const rows = pairsOf(saved);
  expect(refersToAccount(valuesAfter(rows, saved))).toBe(true);
  expect(refersToAccount(valuesAfter(rows.map((row) => ({ ...row, removed: true })), saved))).toBe(false);
  expect(refersToAccount(valuesAfter(rows.map((row) => ({ ...row, value: "fixed" })), saved))).toBe(false);
  expect(refersToAccount(valuesAfter([{ ...newPair(), name: "TOKEN", value: "${secret:mine/token}" }]))).toBe(true);
});
