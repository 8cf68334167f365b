// The configuration with which an MCP client reaches Troupe. Pure.

export type Client = {
  name: string;
  /** Where the configuration goes. */
  place: string;
  /** `url` is the MCP endpoint below the node's address `base`. */
  configuration: (url: string, key: string, base: string) => string;
  /** The configuration knows only the node's address, and thus reaches no virtual server. */
  reachesOnlyAll?: boolean;
  /** Its name for `troupe client add`. */
  id?: string;
  /** It cannot sign in. */
  needsKey?: boolean;
};
/** A client that runs at its vendor and signs in with OAuth. */
export type HostedClient = { name: string; steps: string[] };

const json = (servers: string, entry: (url: string) => object) => (url: string, key: string) =>
  JSON.stringify({ [servers]: { troupe: { ...entry(url), headers: { Authorization: `Bearer ${key}` } } } }, null, 2);
const quoted = (word: string) => `'${word.replaceAll("'", "'\\''")}'`;
const withCommand = (name: string, id: string): Client => ({
  name,
  id,
  place: "Run this command on the client's machine, where the program troupe must be installed",
  configuration: (_, key, base) => `troupe client add ${id} --node ${quoted(base)} --key ${key}`,
  reachesOnlyAll: true,
});

/** The commands with which a person signs in and connects a client, without handling a key. */
export const loginCommands = (id: string, base: string) => `troupe login ${quoted(base)}\ntroupe client add ${id}`;

export const CLIENTS: [Client, ...Client[]] = [
  { name: "Claude Code", id: "claude-code", place: "Run this command", configuration: (url, key) => `claude mcp add --transport http --scope user troupe ${quoted(url)} --header 'Authorization: Bearer ${key}'` },
  withCommand("Claude Desktop", "claude-desktop"),
  { name: "Codex", id: "codex", place: "Add this to ~/.codex/config.toml", configuration: (url, key) => `[mcp_servers.troupe]\nurl = "${url}"\nhttp_headers = { Authorization = "Bearer ${key}" }` },
  { name: "Cursor", id: "cursor", place: "Add this to ~/.cursor/mcp.json", configuration: json("mcpServers", (url) => ({ url })) },
  { name: "Gemini CLI", id: "gemini-cli", place: "Add this to ~/.gemini/settings.json", configuration: json("mcpServers", (httpUrl) => ({ httpUrl })) },
  withCommand("GitHub Copilot", "copilot"),
  withCommand("Kiro", "kiro"),
  withCommand("LM Studio", "lm-studio"),
  withCommand("opencode", "opencode"),
  { name: "VS Code", id: "vscode", place: "Add this to the file that the command “MCP: Open User Configuration” opens", configuration: json("servers", (url) => ({ type: "http", url })) },
  { name: "Windsurf", id: "windsurf", place: "Add this to ~/.codeium/windsurf/mcp_config.json", configuration: json("mcpServers", (serverUrl) => ({ serverUrl })) },
  withCommand("Zed", "zed"),
  { name: "Other MCP client", place: "Choose Streamable HTTP, with this URL and header", configuration: (url, key) => `${url}\nAuthorization: Bearer ${key}` },
  { name: "OpenAI-style client", place: "Choose the model troupe, with these settings", configuration: (_, key, base) => `OPENAI_BASE_URL=${base}/v1\nOPENAI_API_KEY=${key}`, reachesOnlyAll: true, needsKey: true },
];

export const HOSTED_CLIENTS: HostedClient[] = [
  {
    name: "ChatGPT",
    steps: [
      "In ChatGPT on the web, open Plugins, and select the plus button, then “Add custom MCP server”. Your workspace must permit this.",
      "Enter a name and the URL below, and choose OAuth.",
      "Confirm the warning, and select “Create as a plugin”.",
    ],
  },
  {
    name: "claude.ai",
    steps: [
      "Open Customize, Connectors, and select “Add custom connector”. On Team and Enterprise plans, an owner does this once, under Organization settings, Connectors.",
      "Enter a name and the URL below, and add the connector.",
      "Select “Connect”. Each member connects with their own account.",
    ],
  },
];
