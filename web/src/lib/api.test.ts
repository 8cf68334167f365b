import { afterEach, expect, test, vi } from "vitest";
import { del, post, whenUnconfirmed, whenWarned } from "./api";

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

test("a warning that the page already shows is not repeated, even if the header has shortened it", async () => {
  vi.stubGlobal("location", { href: "http://localhost/" });
  const header = ["wiki stays closed", "a long…", "no group matches"].map(encodeURIComponent).join(", ");
  vi.stubGlobal("fetch", async () => new Response("{}", { headers: { "troupe-warning": header } }));
  const warned = vi.fn();
  whenWarned(warned);

  await post("/access/rules", {}, { shownWarnings: ["wiki stays closed", "a long warning"] });
  expect(warned.mock.calls).toEqual([["no group matches"]]);
});
