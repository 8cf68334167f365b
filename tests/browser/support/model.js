// A language model behind the OpenAI API whose replies a test decides.
import { createServer } from "node:http";

export const MODEL_KEY = "sk-browser-test";

/** A reply that calls functions, each given as `[name, arguments]`. */
export function calling(...calls) {
  return { tool_calls: calls.map(([name, values]) => ({ id: crypto.randomUUID(), type: "function", function: { name, arguments: JSON.stringify(values) } })) };
}

/** Sends the pieces of a text. A piece may be a promise. */
async function stream(response, pieces) {
  const send = (choice) => response.write(`data: ${JSON.stringify({ choices: [choice] })}\n\n`);
  response.writeHead(200, { "content-type": "text/event-stream" });
  for await (const content of pieces) send({ delta: { content } });
  send({ delta: {}, finish_reason: "stop" });
  response.end("data: [DONE]\n\n");
}

/**
 * The empty chat of an administrator has the node look for language models at the usual ports of this machine. Those ports are not the
 * test's, so the pages of `target` get `servers` instead. A route would send each request of each test through Playwright.
 */
export function standInForLocalModels(target, servers = []) {
  return target.addInitScript((servers) => {
    const send = globalThis.fetch;
    globalThis.localModelSearches = 0;
    globalThis.fetch = async (url, options) => {
      if (!String(url).endsWith("/api/v1/language-model/local")) return send(url, options);
      globalThis.localModelSearches++;
      return Response.json(servers);
    };
  }, servers);
}

export class ScriptedModel {
  /** `reply` returns the message for a request. The model passes Troupe's trial by itself. */
  static async start(reply, contextTokens = 128_000) {
    const scripted = Object.assign(new ScriptedModel(), { reply, contextTokens, needsKey: true });
    scripted.server = createServer((request, response) => void scripted.answer(request, response));
    await new Promise((listening) => scripted.server.listen(0, "127.0.0.1", listening));
    scripted.url = `http://127.0.0.1:${scripted.server.address().port}/v1`;
    return scripted;
  }

  async answer(request, response) {
    let body = "";
    for await (const piece of request.setEncoding("utf8")) body += piece;
    const send = (status, value) => {
      response.writeHead(status, { "content-type": "application/json" });
      response.end(JSON.stringify(value));
    };
    if (this.needsKey && request.headers.authorization !== `Bearer ${MODEL_KEY}`) return send(401, { error: { message: "Incorrect API key" } });
    if (request.method === "GET") return send(request.url === "/v1/models" ? 200 : 404, { data: [{ id: "scripted", context_length: this.contextTokens }] });
    const { messages, tools = [] } = JSON.parse(body);
    const names = tools.map((tool) => tool.function.name);
    const isTrial = names.includes("get_weather") && messages.at(-1).role === "user";
    const message = isTrial ? calling(["get_weather", { city: "Paris" }]) : this.reply(messages, names);
    if (Array.isArray(message.content)) return stream(response, message.content);
    send(200, { choices: [{ message: { role: "assistant", ...message }, finish_reason: "stop" }], usage: { prompt_tokens: 3000, completion_tokens: 20 } });
  }

  stop() {
    this.server.closeAllConnections();
    this.server.close();
  }
}
