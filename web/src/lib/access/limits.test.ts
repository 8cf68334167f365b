import { expect, it } from "vitest";
import type { LimitDefinition, ListedLimit } from "../types";
import { conditionsText, definitionOf, draftOf, limitText, usageText } from "./limits";

const listed = (definition: LimitDefinition): ListedLimit => ({ name: "limit", definition, updated_at: "2026-12-01T00:00:00Z", updated_by: "admin" });

it.each<[LimitDefinition, string, string]>([
  [{ calls: 1000, per: "minute", group: "agents" }, "1,000 calls per minute", "group agents"],
  [{ calls_at_once: 1, server: "shop", tool: "delete_*" }, "1 concurrent call", "server shop, tool delete_*"],
  [{ cost: 0.5, per: "month", each: "user", prices: { shop__order: 0.25 } }, "cost of 0.5 per month for each user", "all calls"],
  [{ tokens: 50_000, per: "day", user: "ada", model: "gpt-*" }, "50,000 tokens per day", "user ada, model gpt-*"],
  [{ model_cost: 20, per: "month" }, "model cost of 20 per month", "all models"],
])("%j stays the same in a form, and is %s", (definition, text, conditions) => {
  expect(definitionOf(draftOf(listed(definition)))).toEqual(definition);
  expect(limitText(definition)).toBe(text);
  expect(conditionsText(definition)).toBe(conditions);
});

it("says how much is used, and by which user", () => {
  const definition: LimitDefinition = { calls: 1000, per: "day", each: "user" };
  expect(usageText(listed(definition))).toBeNull();
  expect(usageText({ ...listed(definition), usage: { amount: 480, subject: "ada" } })).toBe("ada: 480 of 1,000");
});
