import { expect, it, vi } from "vitest";
import { checkShare } from "./share";

vi.mock("./api", () => {
  const listOf = (...names: string[]) => ({ list: async () => names.map((name) => ({ name })) });
  return { users: listOf("ada", "ci"), groups: listOf("sales"), keys: listOf("ci") };
});

it("gives existing callers their prefixes", async () => {
  const others = ["key:ci", "everyone", "role:operator", "client:example.org"];
  expect(await checkShare(["ada", "sales", ...others])).toEqual(["user:ada", "group:sales", ...others]);
  expect(await checkShare([])).toEqual([]);
});

it.each(["adda", "user:adda", "group:ada", "key:ada", "role:boss", "team:sales", "client:", "ci"])("refuses %s by its name", async (name) => {
  await expect(checkShare(["ada", name])).rejects.toThrow(`“${name}”`);
});
