// An MCP server on the TypeScript SDK and Node's HTTP server, with its default idle limit. `PORT=… idle.mjs PACKAGES`, where PACKAGES is
// the folder that holds node_modules.
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const require = createRequire(pathToFileURL(`${process.argv[2]}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { McpServer } = await load('@modelcontextprotocol/sdk/server/mcp.js');
const { StreamableHTTPServerTransport } = await load('@modelcontextprotocol/sdk/server/streamableHttp.js');

const saying = (text) => ({ content: [{ type: 'text', text }] });

createServer(async (request, response) => {
  if (request.method !== 'POST') return response.writeHead(405).end();
  const server = new McpServer({ name: 'idle', version: '1.0.0' });
  server.registerTool('work', {}, () => saying('done'));
  server.registerTool('headers', {}, () => saying(JSON.stringify(request.headers)));
  server.registerTool('block', {}, () => {
    console.log('blocking');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2500);
    return saying('done');
  });
  // The SDK's streams have a `Connection` header of their own, with which Node announces no limit.
  const transport = new StreamableHTTPServerTransport({ enableJsonResponse: true });
  await server.connect(transport);
  await transport.handleRequest(request, response);
}).listen(process.env.PORT, '127.0.0.1', () => console.log('listening'));
