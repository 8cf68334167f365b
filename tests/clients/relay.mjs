// Lets a client that knows the fixture's own names use it at `/mcp`: `relay.mjs PORT NODE SERVER names|call_tool`, where NODE
// is the node's URL. The relay only renames. Statuses, other headers and malformed requests pass as they are, and event
// streams pass line by line.
import { readFileSync } from 'node:fs';
import http from 'node:http';
import { buffer } from 'node:stream/consumers';

const [port, node, server, mode] = process.argv.slice(2);
const namePrefix = `${server}__`;
const uriPrefix = `troupe://${server}/`;
const catalogue = JSON.parse(readFileSync(new URL('../servers/conformance/catalogue.json', import.meta.url)));
// `/mcp` also lists the built-in tools, which keep their names.
const names = new Set([...catalogue.tools, ...catalogue.prompts].map((entry) => entry.name));

/** Renames what a request names. */
function rename({ method, params }) {
  for (const target of [params, params.ref]) {
    if (names.has(target?.name)) target.name = namePrefix + target.name;
    if (typeof target?.uri === 'string') target.uri = uriPrefix + target.uri;
  }
  const listened = params.notifications;
  if (listened?.resourceSubscriptions) {
    listened.resourceSubscriptions = listened.resourceSubscriptions.map((uri) => uriPrefix + uri);
  }
  if (mode === 'call_tool' && method === 'tools/call') {
    params.arguments = { name: params.name, arguments: params.arguments };
    params.name = 'call_tool';
  }
}

/** Returns the body to send, and updates the headers that depend on it. */
function translate(body, headers) {
  let message;
  try {
    message = JSON.parse(body);
  } catch {
    return body;
  }
  if (!message?.params) return body;
  const named = () => message.params.name ?? message.params.uri;
  const before = named();
  rename(message);
  // A header that is missing or contradicts the body still does so afterwards.
  if (before !== undefined && headers['mcp-name'] === before) headers['mcp-name'] = named();
  const renamed = Buffer.from(JSON.stringify(message));
  if (headers['content-length']) headers['content-length'] = renamed.length;
  return renamed;
}

/** Task IDs keep their prefix: clients send them back as they are. */
const restore = (text) => text.replaceAll(`"name":"${namePrefix}`, '"name":"').replaceAll(`"${uriPrefix}`, '"');

function passBack(answer, response) {
  const { 'content-length': _, ...headers } = answer.headers;
  response.writeHead(answer.statusCode, headers).flushHeaders();
  let pending = '';
  answer.setEncoding('utf8');
  answer.on('data', (chunk) => {
    pending += chunk;
    const end = pending.lastIndexOf('\n') + 1;
    response.write(restore(pending.slice(0, end)));
    pending = pending.slice(end);
  });
  answer.on('end', () => response.end(restore(pending)));
  answer.on('error', () => response.destroy());
}

async function relay(request, response) {
  const headers = { ...request.headers };
  const body = translate(await buffer(request), headers);
  const sent = http.request(new URL(request.url, node), { method: request.method, headers, agent: false });
  sent.on('response', (answer) => passBack(answer, response));
  sent.on('error', () => response.destroy());
  // A client cancels a call by closing its stream.
  response.on('close', () => sent.destroy());
  sent.end(body);
}

const listener = http.createServer((request, response) => relay(request, response).catch(() => response.destroy()));
listener.keepAliveTimeout = 0;
listener.listen(port, '127.0.0.1', () => console.log('listening'));
