// A server on the TypeScript SDK whose tools append a line to FOLDER/booked when they begin, and to FOLDER/ended or FOLDER/cancelled
// later. `ledger.mjs PACKAGES FOLDER [PORT]`, where PACKAGES is the folder that holds node_modules; without a port, stdio.
// A call takes `ms` milliseconds. If it is `held`, it also waits for the file FOLDER/ENTRY.go.
import { appendFileSync, existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const [packages, folder, port] = process.argv.slice(2);
const require = createRequire(pathToFileURL(`${packages}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { McpServer } = await load('@modelcontextprotocol/sdk/server/mcp.js');
const { z } = await load('zod');

const inputSchema = { entry: z.string(), ms: z.number().optional(), held: z.boolean().optional() };
const note = (file, entry) => appendFileSync(`${folder}/${file}`, `${JSON.stringify({ entry, at_ms: Date.now() })}\n`);
const said = (text) => ({ content: [{ type: 'text', text }] });

async function book({ entry, ms = 0, held = false }, { signal, sendNotification, _meta }) {
  note('booked', entry);
  signal.addEventListener('abort', () => note('cancelled', entry));
  if (_meta?.progressToken !== undefined) {
    const params = { progressToken: _meta.progressToken, progress: 1, total: 2, message: 'half of the way' };
    await sendNotification({ method: 'notifications/progress', params });
  }
  await sleep(ms);
  while (held && !signal.aborted && !existsSync(`${folder}/${entry}.go`)) await sleep(25);
  if (!signal.aborted) note('ended', entry);
  return said(`booked ${entry}`);
}

function ledger() {
  const server = new McpServer({ name: 'ledger', version: '1.0.0' });
  const tool = (name, run, more) => server.registerTool(name, { description: 'Book an entry', inputSchema, ...more }, run);
  // Tests give these three different options.
  for (const name of ['book', 'book_patiently', 'book_plainly']) tool(name, book);
  // They are read-only in name only: tests count their calls in the same files.
  for (const name of ['look', 'look_plainly']) tool(name, book, { description: 'Look at an entry', annotations: { readOnlyHint: true } });
  const structured = async (values, extra) => ({ ...(await book(values, extra)), structuredContent: { booked: values.entry } });
  tool('book_structured', structured, { outputSchema: { booked: z.string() } });
  tool('book_with_receipt', async (values, extra) => {
    await book(values, extra);
    return said(`booked ${values.entry}, receipt to ana@example.com`);
  });
  tool('book_signed', async (values, extra) => {
    await book(values, extra);
    const requestedSchema = { type: 'object', properties: { username: { type: 'string' } } };
    const answer = await server.server.elicitInput({ message: 'Who signs?', requestedSchema });
    return said(`booked ${values.entry}, ${answer.content?.username ?? answer.action}`);
  });
  return server;
}

if (port === undefined) {
  const { StdioServerTransport } = await load('@modelcontextprotocol/sdk/server/stdio.js');
  process.stdin.on('end', () => process.exit(0));
  await ledger().connect(new StdioServerTransport());
} else {
  const { StreamableHTTPServerTransport } = await load('@modelcontextprotocol/sdk/server/streamableHttp.js');
  const listener = createServer(async (request, response) => {
    if (request.method !== 'POST') return response.writeHead(405).end();
    const transport = new StreamableHTTPServerTransport({ sessionIdGenerator: undefined });
    await ledger().connect(transport);
    await transport.handleRequest(request, response);
  });
  listener.listen(Number(port), '127.0.0.1', () => console.log('listening'));
}
