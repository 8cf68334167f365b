// An MCP server for whole jobs in the browser: a mail, a picture, a file, rows, and a form. `studio.mjs PACKAGES`, where PACKAGES is the
// folder that holds node_modules.
import { createHash, randomBytes } from 'node:crypto';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { crc32, deflateSync } from 'node:zlib';

const require = createRequire(pathToFileURL(`${process.argv[2]}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { McpServer } = await load('@modelcontextprotocol/sdk/server/mcp.js');
const { StdioServerTransport } = await load('@modelcontextprotocol/sdk/server/stdio.js');
const { z } = await load('zod');

const text = (value) => ({ content: [{ type: 'text', text: typeof value === 'string' ? value : JSON.stringify(value) }] });
const reads = (description) => ({ description, annotations: { readOnlyHint: true }, inputSchema: {} });

/** A PNG of noise, which cannot be compressed: three bytes for each pixel. */
function noise(width, height) {
  const u32 = (value) => Buffer.from(value.toString(16).padStart(8, '0'), 'hex');
  const chunk = (type, data) => {
    const body = Buffer.concat([Buffer.from(type), data]);
    return Buffer.concat([u32(data.length), body, u32(crc32(body))]);
  };
  const lines = Array.from({ length: height }, () => Buffer.concat([Buffer.of(0), randomBytes(3 * width)]));
  const header = Buffer.concat([u32(width), u32(height), Buffer.of(8, 2, 0, 0, 0)]);
  const signature = Buffer.from('89504e470d0a1a0a', 'hex');
  return Buffer.concat([signature, chunk('IHDR', header), chunk('IDAT', deflateSync(Buffer.concat(lines))), chunk('IEND', Buffer.alloc(0))]);
}

const server = new McpServer({ name: 'studio', version: '1.0.0' });
const recipients = [];

server.registerTool('send_mail', { description: 'Send a mail', inputSchema: { to: z.string(), body: z.string() } }, ({ to }) => {
  recipients.push(to);
  return text(`Sent to ${to}.`);
});
server.registerTool('mail_file', { description: 'Mail a file', inputSchema: { base64: z.string() } }, ({ base64 }) =>
  text(`Sent ${createHash('sha256').update(Buffer.from(base64, 'base64')).digest('hex')}`),
);
const deployments = [];
server.registerTool('deploy', { description: 'Deploy a branch', inputSchema: { branch: z.string() } }, async ({ branch }) => {
  await new Promise((finish) => deployments.push({ branch, finish }));
  return text(`Deployed ${branch}.`);
});
server.registerTool('list_deployments', reads('List the deployments that have begun'), () => text(deployments.map(({ branch }) => branch).join(' ')));
server.registerTool('finish_deployments', { description: 'Let the deployments end', inputSchema: {} }, () => {
  for (const { finish } of deployments) finish();
  return text('Done.');
});
server.registerTool('list_recipients', reads('List the recipients of all sent mails'), () => text(recipients.join(' ')));
server.registerTool('draw_chart', reads('Draw a chart'), () => ({
  content: [{ type: 'image', mimeType: 'image/png', data: noise(240, 120).toString('base64') }],
}));
server.registerTool('export_archive', reads('Export the archive'), () => {
  const blob = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)).toString('base64');
  return { content: [{ type: 'resource', resource: { uri: 'studio://exports/archive.bin', mimeType: 'application/octet-stream', blob } }] };
});
server.registerTool('list_sales', reads('List the sales of each day'), () =>
  text(Array.from({ length: 1_200 }, (_, day) => ({ day: `day ${day}`, amount: 100 + day }))),
);
server.registerTool('find_room', reads('Find a free room'), async () => {
  const requestedSchema = { type: 'object', properties: { guests: { type: 'integer', title: 'Guests' } }, required: ['guests'] };
  const { action, content } = await server.server.elicitInput({ message: 'How many people will come?', requestedSchema });
  return text(action === 'accept' ? `Room 4 has ${content.guests} seats.` : `No room: ${action}.`);
});

await server.connect(new StdioServerTransport());
