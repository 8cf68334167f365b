// A legacy MCP server with sessions and without an SDK, so that its connections behave as a test says. Without PORT it uses stdio.
// CERT and KEY name the files for TLS, HTTP2 chooses that protocol, and IDLE_MS says when it closes an idle connection, which it does not
// announce. With EVENTS, results are event streams.

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';

const { PORT, CERT, KEY, HTTP2, IDLE_MS = '75000', EVENTS } = process.env;
const LARGE = Buffer.alloc(5_000_000, 'x');
let calls = 0;

/** The texts of the tools. */
const tools = {
  count: () => String(++calls),
  large: () => LARGE,
  hang: () => new Promise(() => {}),
  root: (session) => session.root ?? 'none',
};

/** The parts of the response to a request. The large text is not copied. */
async function answer(session, { id, method, params }) {
  const respond = (member) => [JSON.stringify({ jsonrpc: '2.0', id, ...member })];
  switch (method) {
    case 'initialize':
      session.hasRoots = Boolean(params.capabilities.roots);
      return respond({ result: { protocolVersion: '2025-11-25', capabilities: { tools: {} }, serverInfo: { name: 'plain', version: '1' } } });
    case 'ping':
      return respond({ result: {} });
    case 'tools/list': {
      const describe = (name) => ({ name, inputSchema: { type: 'object' }, annotations: { readOnlyHint: name !== 'count' } });
      return respond({ result: { tools: [...Object.keys(tools), 'broken'].map(describe) } });
    }
    case 'tools/call':
      if (params.name === 'broken') return respond({ result: { content: [{ type: 'text', text: 'broken' }], isError: true } });
      return [`{"jsonrpc":"2.0","id":${JSON.stringify(id)},"result":{"content":[{"type":"text","text":"`, await (tools[params.name] ?? tools.root)(session), '"}]}}'];
    default:
      return respond({ error: { code: -32601, message: 'no such method' } });
  }
}

/** Takes a notification or a response. Over stdio, it asks for the roots once. */
function take(session, message) {
  if (message.method === 'notifications/initialized' && session.hasRoots && !PORT) {
    console.log(JSON.stringify({ jsonrpc: '2.0', id: 'roots', method: 'roots/list' }));
  } else if (message.id === 'roots') {
    session.root = message.result?.roots[0]?.uri;
  }
}

const isRequest = (message) => message.method && message.id !== undefined;

async function serve(request, response) {
  // Node announces its limit unless this header is set.
  if (!HTTP2) response.setHeader('connection', 'keep-alive');
  if (request.method === 'GET') {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(': open\n\n');
    return;
  }
  const message = request.method === 'POST' ? await json(request) : {};
  if (!isRequest(message)) {
    response.writeHead(request.method === 'POST' ? 202 : 204).end();
    return;
  }
  if (message.method === 'initialize') response.setHeader('mcp-session-id', randomUUID());
  const parts = await answer({}, message);
  if (EVENTS) {
    response.writeHead(200, { 'content-type': 'text/event-stream' });
  } else {
    const length = parts.reduce((sum, part) => sum + Buffer.byteLength(part), 0);
    response.writeHead(200, { 'content-type': 'application/json', 'content-length': length });
  }
  for (const part of EVENTS ? ['data: ', ...parts, '\n\n'] : parts) response.write(part);
  response.end();
}

function createServer() {
  const tls = CERT && { cert: readFileSync(CERT), key: readFileSync(KEY) };
  if (!HTTP2) {
    return (tls ? https : http).createServer({ ...tls, keepAliveTimeout: Number(IDLE_MS), keepAliveTimeoutBuffer: 0 }, serve);
  }
  const server = http2.createSecureServer({ ...tls, maxSessionMemory: 10_000 }, serve);
  return server.on('session', (session) => session.setTimeout(Number(IDLE_MS), () => session.close()));
}

if (PORT) {
  createServer().listen({ port: Number(PORT), host: '127.0.0.1', backlog: 4096 }, () => console.log('listening'));
} else {
  const session = {};
  createInterface({ input: process.stdin }).on('line', async (line) => {
    const message = JSON.parse(line);
    if (!isRequest(message)) return take(session, message);
    for (const part of [...(await answer(session, message)), '\n']) process.stdout.write(part);
  });
}
