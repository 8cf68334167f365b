import { expect, it } from "vitest";
import type { GuardDefinition } from "../types";
import { coverageText, definitionOf, draftOf, guardText, missingIn } from "./guards";

const guard = (definition: GuardDefinition) => ({ name: "guard", definition, updated_at: "2026-12-01T00:00:00Z", updated_by: "admin" });

it.each<[GuardDefinition, string, string]>([
  [{ find: ["email", "card"] }, "Masks email addresses, payment card numbers in results, and refuses them in arguments", "arguments, results; all servers"],
  [{ find: ["email"], action: "mask" }, "Masks email addresses", "arguments, results; all servers"],
  [{ places: ["arguments"], find: ["email"] }, "Refuses calls with email addresses", "arguments; all servers"],
  [{ servers: ["crm*"], tools: ["get_*"], places: ["results"], find: ["iban"], action: "refuse" }, "Refuses calls with bank account numbers (IBAN)", "results; servers crm*; tools get_*"],
  [{ webhook: { url: "https://a.example", secret: "checks", timeout_ms: 200, when_unavailable: "allow" } }, "Sends calls to https://a.example", "arguments, results; all servers"],
  [{ places: ["approvals"], webhook: { url: "https://a.example" } }, "Requests approval from https://a.example", "calls that wait for approval; all servers"],
  [{ keep_results_over_bytes: 100_000 }, "Replaces results over 100\u00a0kB with links", "all servers"],
  [{ servers: ["crm"], hold_changed_tools: true }, "Blocks changed tools until you accept the changes", "servers crm"],
])("%j stays the same in a form, and is %s", (definition, text, coverage) => {
  expect(definitionOf(draftOf(guard(definition)))).toEqual(definition);
  expect(guardText(definition)).toBe(text);
  expect(coverageText(definition)).toBe(coverage);
});

it("drops fields of another kind of guard", () => {
  const draft = draftOf(guard({ tools: ["pay"], places: ["approvals"], webhook: { url: "https://a.example" } }));
  expect(definitionOf({ ...draft, kind: "changed_tools" })).toEqual({ hold_changed_tools: true });
  expect(definitionOf({ ...draft, kind: "find", find: ["secret"], places: ["arguments", "approvals"] })).toEqual({ tools: ["pay"], places: ["arguments"], find: ["secret"] });
});

it("asks for missing choices", () => {
  const draft = draftOf();
  expect(missingIn(draft)).toBe("Choose at least one kind of data.");
  expect(missingIn({ ...draft, find: ["email"], places: [] })).toBe("Choose the data to check.");
  expect(missingIn({ ...draft, kind: "large_results" })).toBeNull();
});
