// An MCP server with tasks, expenses, one note, and a `fetch` that only repeats the address. `tasks.mjs PACKAGES`, where PACKAGES is the
// folder that holds node_modules.
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const require = createRequire(pathToFileURL(`${process.argv[2]}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { McpServer } = await load('@modelcontextprotocol/sdk/server/mcp.js');
const { StdioServerTransport } = await load('@modelcontextprotocol/sdk/server/stdio.js');
const { z } = await load('zod');

const TITLES = ['Water the ferns', 'Pay the rent', 'Buy stamps for Ole', 'Buy stamps for Ida', 'Repair the bike light', 'Feed the hens'];
const tasks = TITLES.map((title, at) => ({ id: at + 1, title, completed: false }));
const server = new McpServer({ name: 'tasks', version: '1.0.0' });

function tool(name, description, readOnlyHint, inputSchema, run) {
  const call = (values) => ({ content: [{ type: 'text', text: JSON.stringify(run(values)) }] });
  server.registerTool(name, { description, annotations: { readOnlyHint }, inputSchema }, call);
}

tool('list_tasks', 'List all tasks', true, {}, () => tasks);
tool('create_task', 'Create a task', false, { title: z.string(), due_date: z.string().optional() }, (task) => {
  tasks.push({ id: tasks.length + 1, ...task, completed: false });
  return tasks.at(-1);
});
tool('complete_task', 'Mark a task as done', false, { id: z.number().int() }, ({ id }) => Object.assign(tasks[id - 1], { completed: true }));
tool('add_expense', 'Add a new expense entry', false, { date: z.string(), amount: z.number(), category: z.string(), note: z.string().optional() }, (expense) => expense);
tool('search_notes', 'Search notes', true, { query: z.string() }, () => [{ title: 'Spare key', content: 'The spare key is under the flowerpot.' }]);
tool('fetch', 'Fetch a web page', true, { url: z.string() }, ({ url }) => `The page ${url} offers fish soup.`);

await server.connect(new StdioServerTransport());
