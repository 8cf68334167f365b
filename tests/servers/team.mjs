// An MCP server with a calendar, issues, tasks and mail, shaped like the public ones. A call returns its arguments.
// `team.mjs PACKAGES`, where PACKAGES is the folder that holds node_modules.
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const require = createRequire(pathToFileURL(`${process.argv[2]}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { McpServer } = await load('@modelcontextprotocol/sdk/server/mcp.js');
const { StdioServerTransport } = await load('@modelcontextprotocol/sdk/server/stdio.js');
const { z } = await load('zod');

const server = new McpServer({ name: 'team', version: '1.0.0' });
const tool = (name, description, inputSchema, more = {}) => {
  const annotations = { readOnlyHint: /^(get|list|search)_/.test(name) };
  server.registerTool(name, { description, annotations, inputSchema }, (given) => ({ content: [{ type: 'text', text: JSON.stringify({ ...given, ...more }) }] }));
};
const [text, repository] = [z.string(), { owner: z.string(), repo: z.string() }];

tool('create_event', 'Create a calendar event. start and end are ISO 8601 date-times.', { title: text, start: text, end: text.optional(), location: text.optional() });
tool('list_events', 'List the events in the calendar between two dates.', { start_date: text, end_date: text });
tool('delete_event', 'Delete a calendar event.', { event_id: text });
tool('book_room', 'Book a room. start and end are ISO 8601 date-times.', { room: text, start: text, end: text });
tool('create_issue', 'Create an issue in a repository.', { ...repository, title: text, body: text.optional(), labels: z.array(text).optional() }, { number: 7 });
tool('get_issue', 'Get an issue of a repository.', { ...repository, issue_number: z.number() });
tool('list_issues', 'List the issues of a repository.', { ...repository, state: z.enum(['open', 'closed']).optional() });
tool('close_issue', 'Close an issue of a repository.', { ...repository, issue_number: z.number() });
tool('add_task', 'Add a task to the to-do list.', { title: text, due_date: text.optional() });
tool('cancel_task', 'Cancel a task.', { title: text });
tool('send_mail', 'Send an email message.', { to: text.describe('Email address'), subject: text, body: text });
tool('get_weather', 'Get the current weather in a city.', { city: text, unit: z.enum(['celsius', 'fahrenheit']).optional() });
tool('search_wiki', 'Search the pages of the wiki.', { query: text });

await server.connect(new StdioServerTransport());
