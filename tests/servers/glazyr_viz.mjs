// A stand-in for Glazyr Viz, which no build machine reaches: its transports and the forms of its answers, over a real Chromium.
//
// `glazyr_viz.mjs DEVTOOLS FORMS [PORT]` speaks MCP on standard input and output, or, with a port, over HTTP with server-sent
// events (`/mcp/sse`, `/mcp/messages?sessionId=`) and by single POSTs (`/mcp`). FORMS says which tools there are:
// A: a semantic tree, B: a picture, C: a flat list. Wants a Node.js with WebSocket (22).
import { createServer } from 'node:http';
import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { pageInFront } from './devtools.mjs';

const [devtools, forms, port] = process.argv.slice(2);
let sequence = 0;

/** The page in front: its accessibility tree with places, and its picture. */
async function look() {
  const { ask, close } = await pageInFront(devtools);
  await ask('DOM.enable');
  const { nodes } = await ask('Accessibility.getFullAXTree');
  const described = nodes.filter(({ ignored, backendDOMNodeId }) => !ignored && backendDOMNodeId);
  const placed = described.map(async ({ role, name, backendDOMNodeId }) => {
    const [x, y, right, , , bottom] = (await ask('DOM.getBoxModel', { backendNodeId: backendDOMNodeId }))?.model.border ?? [];
    return { role: role.value, name: name?.value ?? '', bounds: { x, y, w: right - x, h: bottom - y }, children: [] };
  });
  const [root, ...children] = await Promise.all(placed);
  const { data } = await ask('Page.captureScreenshot', { format: 'jpeg' });
  close();
  return { root: { ...root, scroll_x: 0, scroll_y: 0, children }, data };
}

const text = (value) => ({ content: [{ type: 'text', text: JSON.stringify(value) }] });
const TOOLS = {
  A: {
    name: 'peek_vision_buffer',
    description: 'Returns the latest frame of the vision buffer as a semantic tree.',
    call: ({ root }) =>
      text({ status: 'ok', source: 'shm', latest_sequence: ++sequence, buffer_bytes: 0, latency_ms: 7, semantic_tree: root }),
  },
  B: {
    name: 'browser_screenshot',
    description: 'Takes a screenshot of the page.',
    call: ({ data }) => ({ content: [{ type: 'image', mimeType: 'image/jpeg', data }] }),
  },
  C: {
    name: 'get_visual_context',
    description: 'Returns the visual context as a list of nodes.',
    call: ({ root }) => {
      const node = ({ role, name, bounds: { x, y, w, h } }, id) => ({ id, rect: [x, y, w, h], role, label: name });
      return text({ timestamp: Date.now() / 1000, nodes: root.children.map(node), jitter_ms: 0 });
    },
  },
};
const offered = [...forms].map((form) => TOOLS[form]);

async function answer({ id, method, params }) {
  if (id === undefined) return undefined;
  const known = {
    initialize: () => ({
      protocolVersion: '2024-11-05',
      capabilities: { tools: {} },
      serverInfo: { name: 'glazyr-viz-stand-in', version: '0' },
    }),
    ping: () => ({}),
    'tools/list': () => ({
      tools: offered.map(({ name, description }) => ({ name, description, inputSchema: { type: 'object' } })),
    }),
    'tools/call': async () => offered.find(({ name }) => name === params.name).call(await look()),
  };
  try {
    if (known[method]) return { jsonrpc: '2.0', id, result: await known[method]() };
    return { jsonrpc: '2.0', id, error: { code: -32601, message: 'method not found' } };
  } catch (error) {
    return { jsonrpc: '2.0', id, error: { code: -32603, message: String(error) } };
  }
}

if (port) {
  const streams = new Map();
  createServer(async (request, response) => {
    const url = new URL(request.url, 'http://localhost');
    if (request.method === 'GET' && url.pathname === '/mcp/sse') {
      const session = randomUUID();
      streams.set(session, response);
      request.on('close', () => streams.delete(session));
      response.writeHead(200, { 'content-type': 'text/event-stream' });
      response.write(`event: endpoint\ndata: /mcp/messages?sessionId=${session}\n\n`);
      return;
    }
    const stream = streams.get(url.searchParams.get('sessionId'));
    const isKnown = url.pathname === '/mcp' || (url.pathname === '/mcp/messages' && stream);
    if (request.method !== 'POST' || !isKnown) {
      response.writeHead(404).end();
      return;
    }
    const chunks = await Array.fromAsync(request);
    const said = await answer(JSON.parse(Buffer.concat(chunks)));
    if (stream) {
      response.writeHead(202).end();
      if (said) stream.write(`event: message\ndata: ${JSON.stringify(said)}\n\n`);
    } else if (said) {
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(said));
    } else {
      response.writeHead(202).end();
    }
  }).listen(Number(port), '127.0.0.1', () => process.stdout.write('listening\n'));
} else {
  for await (const line of createInterface({ input: process.stdin })) {
    const said = await answer(JSON.parse(line));
    if (said) process.stdout.write(`${JSON.stringify(said)}\n`);
  }
}
