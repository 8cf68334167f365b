// Lists and calls what a server offers: over the API for registered servers, over MCP for endpoints.
import type { CallOptions } from "./api";
import { McpEndpoint } from "./mcp-client";
import type { McpResource, Prompt, Tool } from "./mcp";
import { registry } from "./registry";
import type { CallToolResponse } from "./types";

export type OfferSource = {
  /** The registered server; absent for an endpoint. */
  server?: string;
  tools(options?: CallOptions): Promise<Tool[]>;
  resources(options?: CallOptions): Promise<McpResource[]>;
  prompts(options?: CallOptions): Promise<Prompt[]>;
  call(tool: string, args: unknown, options?: CallOptions, schema?: unknown): Promise<CallToolResponse>;
  read(uri: string, options?: CallOptions): Promise<CallToolResponse>;
  prompt(prompt: string, args: unknown, options?: CallOptions): Promise<CallToolResponse>;
};

export function ofServer(name: string): OfferSource {
  return {
    server: name,
    tools: (options) => registry.tools(name, options),
    resources: (options) => registry.resources(name, options),
    prompts: (options) => registry.prompts(name, options),
    call: (tool, args, options) => registry.call(name, tool, args, options),
    read: (uri, options) => registry.read(name, uri, options),
    prompt: (prompt, args, options) => registry.prompt(name, prompt, args, options),
  };
}

export function ofEndpoint(path: string): OfferSource {
  return new McpEndpoint(path);
}

/** A prompt's arguments as the JSON Schema of an object. */
export function schemaOfPrompt(prompt: Prompt) {
  const named = prompt.arguments ?? [];
  return {
    type: "object",
    properties: Object.fromEntries(named.map((argument) => [argument.name, { type: "string", title: argument.title, description: argument.description }])),
    required: named.filter((argument) => argument.required).map((argument) => argument.name),
  };
}

export type RecordedCall = { server: string; tool: string; arguments: unknown };
let repeated: RecordedCall | undefined;

/** Carries a call from its page to the form of its tool. Arguments must not enter the address, which browsers keep. */
export const callAgain = {
  keep: (call: RecordedCall) => void (repeated = call),
  take(server: string): RecordedCall | undefined {
    const call = repeated;
    repeated = undefined;
    return call?.server === server ? call : undefined;
  },
};
