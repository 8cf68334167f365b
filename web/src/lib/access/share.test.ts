import { expect, it, vi } from "vitest";
import { toasts } from "../toasts.svelte";
import { checkShare, warnIfUnshared } from "./share";

vi.mock("../toasts.svelte", () => ({ toasts: { failed: vi.fn() } }));

vi.mock("./api", () => {
  const listOf = (...names: string[]) => ({ list: async () => names.map((name) => ({ name })) });
  const accessRules = { list: async () => [{ effect: "allow", callers: ["user:ada"], servers: ["wiki"] }] };
  return { accessRules, users: listOf("ada", "ci"), groups: listOf("sales"), keys: listOf("ci") };
});

it("gives existing callers their prefixes", async () => {
  const others = ["key:ci", "everyone", "role:operator", "client:example.org"];
  expect(await checkShare(["ada", "sales", ...others])).toEqual(["user:ada", "group:sales", ...others]);
  expect(await checkShare([])).toEqual([]);
});

it.each(["adda", "user:adda", "group:ada", "key:ada", "role:boss", "team:sales", "client:", "ci"])("refuses %s by its name", async (name) => {
  await expect(checkShare(["ada", name])).rejects.toThrow(`“${name}”`);
});

it("names the servers that got no rule", async () => {
  const failed = vi.spyOn(toasts, "failed");
  await warnIfUnshared(["wiki"], ["user:ada"]);
  await warnIfUnshared(["shop"], []);
  expect(failed).not.toHaveBeenCalled();
  await warnIfUnshared(["wiki", "shop"], ["user:ada"]);
  expect(failed).toHaveBeenCalledWith("Not shared: shop", expect.any(String));
});
