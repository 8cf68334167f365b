// An MCP server that has an e-mail address in every kind of text. `contacts.mjs PACKAGES`, where PACKAGES is the folder that holds
// node_modules.
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const require = createRequire(pathToFileURL(`${process.argv[2]}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { McpServer } = await load('@modelcontextprotocol/sdk/server/mcp.js');
const { completable } = await load('@modelcontextprotocol/sdk/server/completable.js');
const { StdioServerTransport } = await load('@modelcontextprotocol/sdk/server/stdio.js');
const { z } = await load('zod');

const MAIL = 'ana@example.com';
const server = new McpServer({ name: 'contacts', version: '1.0.0' }, { instructions: `instructions ${MAIL}`, capabilities: { logging: {} } });

server.registerTool('find', { description: `description ${MAIL}`, outputSchema: { mail: z.string().email(), card: z.number() } }, async (call) => {
  const notify = (method, params) => call.sendNotification({ method: `notifications/${method}`, params });
  await notify('progress', { progressToken: call._meta.progressToken, progress: 1, message: `progress ${MAIL}` });
  await notify('message', { level: 'error', data: `log ${MAIL}` });
  await server.server.elicitInput({ message: `form ${MAIL}`, requestedSchema: { type: 'object', properties: {} } });
  await server.server.createMessage({ messages: [{ role: 'user', content: { type: 'text', text: `sampling ${MAIL}` } }], maxTokens: 1 });
  return { content: [], structuredContent: { mail: MAIL, card: 4111111111111111 } };
});
server.registerPrompt('greet', { argsSchema: { to: completable(z.string(), () => [`completion ${MAIL}`]) } }, () => ({ messages: [] }));
server.registerResource(`resource ${MAIL}`, `contacts://people/${MAIL}`, {}, (uri) => ({
  contents: [{ uri: uri.href, mimeType: 'text/csv', blob: btoa(`file ${MAIL}`) }],
}));

await server.connect(new StdioServerTransport());
