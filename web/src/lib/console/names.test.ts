import { expect, it } from "vitest";
import { isStandIn, nameText } from "./names";

it("words the names that stand for others, and keeps real ones", () => {
  expect(["_unknown", "_other", "_private"].map((name) => nameText(name, "client"))).toEqual(["unknown client", "other clients", "_private"]);
  expect([nameText("", "server"), nameText("", "tool")]).toEqual(["no server", "other requests"]);
  expect(["", "_unknown", "_other", "_private"].map(isStandIn)).toEqual([true, true, true, false]);
});
