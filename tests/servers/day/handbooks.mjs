// Handbooks with long instructions, on the TypeScript SDK 1.x, without sessions. Each path, such as /travel, is one server.
// `handbooks.mjs PACKAGES`, where PACKAGES is the folder that holds node_modules. It listens on the port in the variable PORT.
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const [packages] = process.argv.slice(2);
const require = createRequire(pathToFileURL(`${packages}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { McpServer } = await load('@modelcontextprotocol/sdk/server/mcp.js');
const { StreamableHTTPServerTransport } = await load('@modelcontextprotocol/sdk/server/streamableHttp.js');
const { z } = await load('zod');

// About 1,300 characters: Claude Code shows the instructions of one handbook whole, and cuts those of three together.
const RULES = 20;

function handbook(topic) {
  const rule = (number) => `Rule ${number} of the ${topic} handbook: quote its section ${number} word for word.`;
  const instructions = Array.from({ length: RULES }, (_, index) => rule(index + 1)).join('\n');
  const server = new McpServer({ name: topic, version: '1.0.0' }, { instructions });
  server.registerTool(
    'section',
    { description: `Reads a section of the ${topic} handbook`, annotations: { readOnlyHint: true }, inputSchema: { number: z.number() } },
    ({ number }) => ({ content: [{ type: 'text', text: `Section ${number} on ${topic}` }] }),
  );
  return server;
}

createServer(async (request, response) => {
  if (request.method !== 'POST') return response.writeHead(405).end();
  const server = handbook(request.url.slice(1));
  const transport = new StreamableHTTPServerTransport({ sessionIdGenerator: undefined });
  response.on('close', () => server.close());
  await server.connect(transport);
  await transport.handleRequest(request, response);
}).listen(Number(process.env.PORT), process.env.HOST ?? '127.0.0.1');
