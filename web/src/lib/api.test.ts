import { afterEach, expect, test, vi } from "vitest";
import { del, post, whenUnconfirmed } from "./api";

afterEach(() => {
  vi.unstubAllGlobals();
});

test("an unconfirmed node is named after a change, but not after a new chat or an upload", async () => {
  vi.stubGlobal("location", { href: "http://localhost/" });
  vi.stubGlobal("fetch", async () => new Response("{}", { headers: { "troupe-unconfirmed-nodes": "beta" } }));
  const named = vi.fn();
  whenUnconfirmed(named);

  await post("/conversations");
  await post("/documents?name=note.txt");
  expect(named).not.toHaveBeenCalled();

  await del("/screen");
  await post("/access/rules");
  expect(named.mock.calls).toEqual([["beta"], ["beta"]]);
});
