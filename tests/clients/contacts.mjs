// The TypeScript SDK as a client of `servers/contacts.mjs`: `contacts.mjs PACKAGES URL KEY`, where PACKAGES is the folder that holds
// node_modules. Prints all that it received. The SDK throws if a result does not fit the tool's output schema.
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const [packages, url, key] = process.argv.slice(2);
const require = createRequire(pathToFileURL(`${packages}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(`@modelcontextprotocol/sdk/${name}.js`)).href);
const { Client } = await load('client/index');
const { StreamableHTTPClientTransport } = await load('client/streamableHttp');
const { CreateMessageRequestSchema, ElicitRequestSchema, LoggingMessageNotificationSchema } = await load('types');

const show = (received) => (console.log(JSON.stringify(received)), received);
const client = new Client({ name: 'test', version: '1' }, { capabilities: { elicitation: { form: {} }, sampling: {} } });
client.setRequestHandler(ElicitRequestSchema, (request) => (show(request), { action: 'decline' }));
client.setRequestHandler(CreateMessageRequestSchema, (request) => (show(request), { model: 'none', role: 'assistant', content: { type: 'text', text: '' } }));
client.setNotificationHandler(LoggingMessageNotificationSchema, show);
await client.connect(new StreamableHTTPClientTransport(new URL(url), { requestInit: { headers: { Authorization: `Bearer ${key}` } } }));
await client.setLoggingLevel('info');

show(client.getInstructions() ?? '');
const tool = show(await client.listTools()).tools.find(({ name }) => name.endsWith('find'));
show(await client.callTool({ name: tool.name, arguments: {} }, undefined, { onprogress: show }));
const prompt = show(await client.listPrompts()).prompts.find(({ name }) => name.endsWith('greet'));
show(await client.complete({ ref: { type: 'ref/prompt', name: prompt.name }, argument: { name: 'to', value: 'a' } }));
const resources = client.getServerCapabilities().resources ? show(await client.listResources()).resources : [];
if (resources.length > 0) {
  const { uri } = resources.find(({ name }) => name.includes('resource '));
  show(atob(show(await client.readResource({ uri })).contents[0].blob));
}
await client.close();
