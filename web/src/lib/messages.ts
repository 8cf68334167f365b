// The node's messages for people at the UI: a page in place of a command, a field in place of a path, and local times. Pure.
import { moment, words } from "./format";

/** The commands that have a button, with its page. */
const PAGES: [command: RegExp, page: string][] = [
  [/^user (activate|deactivate|invite|link|role|until)\b/, "the Users page"],
  [/^group (join|leave)\b/, "the Groups page"],
  [/^key (add|revoke)\b/, "the API keys page"],
  [/^access (allow|remove)\b/, "the Access rules page"],
  [/^limit remove\b/, "the Limits page"],
  [/^guard (changes|set)\b/, "the Guards page"],
  [/^secret (set|remove)\b/, "the Secrets page"],
  [/^server (enable|disable|set)\b/, "the server's page"],
];
const TABLES: Record<string, string> = { rules: "access rule", limits: "limit", guards: "guard", virtual_servers: "virtual server", keys: "key", groups: "group" };
const RULE_ID = /^[0-9A-Z]{26}$/;
const JSON_POSITION = / \(line 1,? column \d+\)$/;
const TIMESTAMP = /\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g;

export function plainMessage(text: string): string {
  return withoutCommands(withoutPath(text)).replace(TIMESTAMP, (time) => moment(time));
}

/** A warning about the setup begins with its place in a setup file, such as `rules.NAME.servers`. */
export function plainWarning(text: string): string {
  const [, table = "", name = "", rest = ""] = /^(\w+)\.(\S+?)(?:\.[a-z_]+(?:\[\d+\])?)?: (.*)$/s.exec(text) ?? [];
  if (!Object.hasOwn(TABLES, table)) return plainMessage(text);
  return plainMessage(`${RULE_ID.test(name) ? "an access rule" : `${TABLES[table]} ${name}`}: ${rest}`);
}

/** The path and position refer to JSON that the page has written. */
function withoutPath(text: string): string {
  if (!JSON_POSITION.test(text)) return text;
  return text.replace(JSON_POSITION, "").replace(/(^|: )(?:[\w[\]]+\.)*([a-z_]+)(?:\[\d+\])*: /, (_, before: string, field: string) => `${before}${words(field)}: `);
}

/** A command with an option stays, because it says more than the name of a page. */
function withoutCommands(text: string): string {
  return text
    .replace(/; see `troupe \w+ (list|show [^`]*)`( and `troupe \w+ list`)?/g, "")
    .replace(/\b(with|run|and) `troupe ([^`]+)`/g, (whole, verb: string, command: string) => {
      const page = /\s--\w/.test(command) ? undefined : PAGES.find(([start]) => start.test(command))?.[1];
      return page ? `${{ with: "on", run: "use" }[verb] ?? verb} ${page}` : whole;
    });
}
