import { expect, it } from "vitest";
import { commandIssue, joinCommand, splitArguments, splitCommand, suggestName } from "./command";

it.each([
  ["uvx mcp-server-time", ["uvx", "mcp-server-time"]],
  ["a 'b c' \"d e\"f", ["a", "b c", "d ef"]],
  ['say "\\"hi\\""', ["say", '"hi"']],
  ["  ", []],
  ["a ''", ["a", ""]],
  [String.raw`grep "^\d+\.txt$" "a\\b" "\$5"`, ["grep", String.raw`^\d+\.txt$`, String.raw`a\b`, "$5"]],
  [String.raw`ls /home/o\'brien/x "o'brien" my\ files`, ["ls", "/home/o'brien/x", "o'brien", "my files"]],
  ['a --key=${secret:k} "Bearer ${secret:mine/token}"', ["a", "--key=${secret:k}", "Bearer ${secret:mine/token}"]],
  ["a '$HOME | b' x#y K=v", ["a", "$HOME | b", "x#y", "K=v"]],
  ["a \\\n b \\   c", ["a", "b", "c"]],
])("splits %s", (line, words) => expect(splitCommand(line)).toEqual(words));

it.each(["ls /home/o'brien/x", 'a "b', "a \\", "API_KEY=s3cret python3 x.py", "a | b", "a > log", "a 2>&1", "a && b", "a; b", "a $HOME", 'a "${HOME}"', "a $(b)", "a `b`", "a $'b'", "a # b"])(
  "refuses %s",
  (line) => {
    expect(commandIssue(line)).toMatch(/\.$/);
    expect(commandIssue(line)).not.toContain("s3cret");
  },
);

it("lets further arguments begin with NAME=value", () => expect(splitArguments("a=b c")).toEqual(["a=b", "c"]));

it("joins words so that they split the same", () => {
  const words = ["a=b", "", " x", "o'brien", String.raw`^\d+"$`, "$HOME", "${secret:k}", "a|b", "#", "`c`", "*"];
  expect(splitCommand(joinCommand(words))).toEqual(words);
});

it.each([
  ["API_KEY=mcp-s3cret python3 x.py", ""],
  ["env API_KEY=mcp-s3cret x", "env"],
  ["npx -y mcp-weather --token mcp_s3cret", "weather"],
  ["python3 app.py mcp_s3cret", "python3"],
  ["docker run -i -e mcp_s3cret mcp/fetch", "fetch"],
  ["https://s3cret:x@shop.example.com/mcp", "shop"],
  ["uvx mcp-server-time --local-timezone UTC", "time"],
  ["npx -y @modelcontextprotocol/server-everything", "everything"],
  ["https://mcp.deepwiki.com/mcp", "deepwiki"],
  ["http://127.0.0.1:7691", ""],
  ["", ""],
])("suggests a name for %s", (source, name) => expect(suggestName(source)).toBe(name));
