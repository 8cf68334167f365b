// An MCP server with results of every shape that the chat draws: long lists, Markdown with formulas and code, a long report, and a call
// that runs until it is cancelled. `office.mjs PACKAGES`, where PACKAGES is the folder that holds node_modules.
import { createRequire } from 'node:module';
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const require = createRequire(pathToFileURL(`${process.argv[2]}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { McpServer } = await load('@modelcontextprotocol/sdk/server/mcp.js');
const { StdioServerTransport } = await load('@modelcontextprotocol/sdk/server/stdio.js');
const { z } = await load('zod');

const text = (value) => ({ content: [{ type: 'text', text: typeof value === 'string' ? value : JSON.stringify(value) }] });
const readOnly = { readOnlyHint: true };
const CUSTOMERS = ['Northwind', 'Contoso', 'Fabrikam', 'Adatum'];
const LESSON = `# Compound interest

An amount grows to $A = P(1 + r)^n$ after $n$ years:

$$
A_n = \\sum_{k=0}^{n} \\binom{n}{k} P r^k
$$

\`\`\`python
def amount(principal, rate, years):
    return principal * (1 + rate) ** years  # of each year
\`\`\`

A fee of $5 or $10 does not matter.`;

async function reportPage({ _meta, sendNotification }, page, total) {
  const params = { progressToken: _meta?.progressToken, progress: page, total, message: `Page ${page}` };
  if (params.progressToken !== undefined) await sendNotification({ method: 'notifications/progress', params });
  await pause(400);
}

const server = new McpServer({ name: 'office', version: '1.0.0' });

server.registerTool(
  'list_invoices',
  { title: 'List invoices', description: 'List all invoices of the office', annotations: readOnly, inputSchema: { count: z.number().int().optional().describe('How many') } },
  ({ count = 300 }) => text(Array.from({ length: count }, (_, id) => ({ id, customer: CUSTOMERS[id % 4], amount: 100 + id, paid: id % 3 === 0 }))),
);
server.registerTool('explain_interest', { title: 'Explain interest', description: 'Explain compound interest with a formula', annotations: readOnly, inputSchema: {} }, () => text(LESSON));
server.registerTool(
  'annual_report',
  { title: 'Annual report', description: 'Build the annual report', annotations: readOnly, inputSchema: {} },
  async (_, call) => {
    for (let page = 1; page <= 4; page++) await reportPage(call, page, 5);
    return text(Array.from({ length: 400 }, (_, line) => `Line ${line} of the report has **some** words.`).join('\n\n'));
  },
);
server.registerTool(
  'scan_archive',
  { title: 'Scan the archive', description: 'Scan the paper archive', annotations: readOnly, inputSchema: {} },
  async (_, call) => {
    for (let page = 1; !call.signal.aborted; page++) await reportPage(call, page, page + 4);
    return text('Cancelled.');
  },
);
server.registerTool(
  'create_invoice',
  {
    title: 'Create an invoice',
    description: 'Create an invoice for a customer',
    annotations: { readOnlyHint: false, destructiveHint: false },
    inputSchema: { customer: z.string(), amount: z.number(), currency: z.enum(['EUR', 'USD']), note: z.string().optional() },
  },
  (invoice) => text({ created: true, ...invoice }),
);

await server.connect(new StdioServerTransport());
