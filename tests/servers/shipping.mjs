// An MCP server of a carrier: parcels to track, a report that takes a while, and pickups. Every eighth order is delayed.
// `shipping.mjs PACKAGES`, where PACKAGES is the folder that holds node_modules.
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const require = createRequire(pathToFileURL(`${process.argv[2]}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { McpServer } = await load('@modelcontextprotocol/sdk/server/mcp.js');
const { StdioServerTransport } = await load('@modelcontextprotocol/sdk/server/stdio.js');
const { z } = await load('zod');

const ORDERS_OF_DEPOT = { Kiel: 40, Hamburg: 200 };
/** Each report is running for so many requests. */
const RUNNING_REQUESTS = 3;
const depot = z.enum(Object.keys(ORDERS_OF_DEPOT));
const reportRequests = { Kiel: 0, Hamburg: 0 };
const pickups = [];

const server = new McpServer({ name: 'shipping', version: '1.0.0' });

function tool(name, description, readOnlyHint, inputSchema, run) {
  const text = (values) => ({ content: [{ type: 'text', text: JSON.stringify(run(values)) }] });
  server.registerTool(name, { description, annotations: { readOnlyHint }, inputSchema }, text);
}

tool('list_orders', 'List the open orders of a depot', true, { depot }, ({ depot }) =>
  Array.from({ length: ORDERS_OF_DEPOT[depot] }, (_, place) => ({ order: `${depot[0]}-${1001 + place}`, customer: `Customer ${place % 17}` })),
);
tool('track_order', 'Show where the parcel of an order is', true, { order: z.string() }, ({ order }) => ({
  order,
  status: Number(order.slice(2)) % 8 === 0 ? 'delayed' : 'on_time',
  events: ['Label printed', 'Collected', 'Sorted', 'Loaded', 'Left the hub'].map((event, day) => ({
    at: `2026-03-0${day + 1}T08:00:00Z`,
    place: 'Parcel centre Neumünster',
    event,
  })),
}));
tool('get_report', 'Get the daily report of a depot. Its status is "running" until it is "done"', true, { depot }, ({ depot }) =>
  ++reportRequests[depot] <= RUNNING_REQUESTS ? { status: 'running' } : { status: 'done', parcels: ORDERS_OF_DEPOT[depot] * 3 + 1 },
);
tool('book_pickup', 'Book a pickup of parcels at a depot', false, { depot, parcels: z.number().int() }, (pickup) => ({
  booking: `P-${7000 + pickups.push(pickup)}`,
}));
tool('list_pickups', 'List the booked pickups', true, {}, () => pickups);

await server.connect(new StdioServerTransport());
