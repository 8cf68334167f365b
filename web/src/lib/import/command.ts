// Command lines as a person types them, and names that they suggest. Pure.
import { SERVER_NAME } from "./name";

/** A quoted text, an escaped character, a reference to a secret, white space, or any other character. */
const PART = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|(\$\{secret:[^}\s]*\})|(\s+)|(.)/gs;
/** What a shell would replace. */
const EXPANSION = /^(`|\$(?!\{secret:)[\w{(@*#?$!-])/;
const NO_EXPANSION = "Troupe replaces no variables and runs no inner commands. Enter the value itself, or put the text in single quotes.";

/** Programs whose first operand names the server. */
const LAUNCHER = /(^|\/)(npx|npm|pnpm|yarn|bunx?|deno|node|uvx?|pipx|python[\d.]*|java|docker|podman)$/;
const SUBCOMMAND = /^(run|exec|dlx|tool|x)$/;
/** Options of launchers that take no value, or the server as their value. */
const FLAG = /^(-y|--yes|-q|-u|-m|-i|-it|--rm|--init|-jar|--from)$/;

/** Splits arguments into words as a POSIX shell does. Throws for all that only a shell could do. Messages repeat no word, as it may be a secret. */
export function splitArguments(line: string): string[] {
  const words: string[] = [];
  let word: string | null = null;
  for (const { 1: single, 2: double, 3: escaped, 4: reference, 5: space, 6: plain, index } of line.matchAll(PART)) {
    if (space !== undefined) {
      if (word !== null) words.push(word);
      word = null;
    } else if (escaped === "\n" || (escaped === " " && word === null)) {
      // A continued line. A field for one line turns its line break into a space.
    } else {
      if (plain !== undefined) checkUnquoted(plain, line.slice(index), word === null);
      word = (word ?? "") + (double === undefined ? (single ?? escaped ?? reference ?? plain) : unescapeDoubleQuoted(double));
    }
  }
  return word === null ? words : [...words, word];
}

/** The same for a program with its arguments. */
export function splitCommand(line: string): string[] {
  if (/^\s*[A-Za-z_]\w*=/.test(line)) throw new Error("Begin with the program. Enter NAME=value under “Environment variables”.");
  return splitArguments(line);
}

/** Why a command cannot be split. */
export function commandIssue(line: string): string | null {
  try {
    splitCommand(line);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** The line that `splitCommand` splits into these words. */
export function joinCommand(words: readonly string[]): string {
  const isPlain = (word: string, index: number) => /^([\w@%+=:,./-]|\$\{secret:[\w./-]*\})+$/.test(word) && !(index === 0 && word.includes("="));
  return words.map((word, index) => (isPlain(word, index) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(" ");
}

function checkUnquoted(character: string, rest: string, beginsWord: boolean): void {
  if (character === "'" || character === '"') throw new Error(`The quote ${character} is not closed. If it is part of a word, write \\${character}.`);
  if (character === "\\") throw new Error("The line ends with a backslash.");
  if ("|&;<>()".includes(character) || (character === "#" && beginsWord)) {
    throw new Error(`Troupe starts the program without a shell, so ${character} has no special meaning. If it is part of an argument, put the argument in quotes.`);
  }
  if (EXPANSION.test(rest) || /^\$['"]/.test(rest)) throw new Error(NO_EXPANSION);
}

/** In double quotes, a backslash escapes only a few characters, and otherwise stays. */
function unescapeDoubleQuoted(text: string): string {
  return text.replace(/\\([$`"\\\n])|[$`]/g, (found, escaped: string | undefined, index: number) => {
    if (escaped !== undefined) return escaped === "\n" ? "" : escaped;
    if (EXPANSION.test(text.slice(index))) throw new Error(NO_EXPANSION);
    return found;
  });
}

/** A name that a server could have, from the host of its URL, or from its program or package. Other parts may be secrets. */
export function suggestName(source: string): string {
  const slug = (/^https?:\/\//.test(source) ? siteOf(source) : programOf(source))
    .replace(/^.*\//, "")
    .replace(/@.*$/, "")
    .toLowerCase()
    .replace(/^(mcp-server-|server-|mcp-)/, "")
    .replace(/[^a-z0-9._-]+/g, "-")
    .replace(/^[^a-z0-9]+/, "")
    .slice(0, 63);
  return SERVER_NAME.test(slug) ? slug : "";
}

function siteOf(url: string): string {
  const host = URL.canParse(url) ? new URL(url).hostname : "";
  // A part of an IP address says nothing about the server.
  return /^[\d.]+$|^\[/.test(host) ? "" : (host.replace(/^(www|mcp|api)\./, "").split(".")[0] ?? "");
}

function programOf(line: string): string {
  const [program = "", ...args] = commandIssue(line) ? [] : splitCommand(line);
  if (!LAUNCHER.test(program)) return program.includes("=") ? "" : program;
  const isOptionValue = (previous = "") => /^-[^=]*$/.test(previous) && !FLAG.test(previous);
  const operand = args.find((word, index) => !word.startsWith("-") && !SUBCOMMAND.test(word) && !isOptionValue(args[index - 1]));
  return operand && /mcp|server/.test(operand) && !/=|:\/\//.test(operand) ? operand : program;
}
