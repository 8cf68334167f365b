// Sends the requests of script.mjs to servers directly and through a cluster, and prints the differences as one JSON object:
// `main.mjs PACKAGES SETUP`. PACKAGES is the folder that holds node_modules. SETUP is JSON: `nodes` (URLs), `key`, `folders`
// (`direct` and `cluster`), and `servers`, the `command`, `args` and `env` of each direct copy by name.
import { createRequire } from 'node:module';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { script } from './script.mjs';

const require = createRequire(pathToFileURL(`${process.argv[2]}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { Client, StreamableHTTPClientTransport } = await load('@modelcontextprotocol/client');
const { StdioClientTransport } = await load('@modelcontextprotocol/client/stdio');
const { nodes, key, folders, servers } = JSON.parse(process.argv[3]);

/** What a shared process is told of its clients. Servers list their tools accordingly. */
const capabilities = {
  elicitation: { form: {}, url: {} },
  sampling: {},
  roots: {},
  extensions: { 'io.modelcontextprotocol/ui': { mimeTypes: ['text/html;profile=mcp-app'] } },
};
/** A schema that keeps a result as it came. */
const unchanged = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const LISTS = ['tools', 'prompts', 'resources', 'resourceTemplates'];

/** What varies between two runs without Troupe, too. */
const VARYING = {
  folder: (text) => text.replaceAll(folders.direct, 'FOLDER').replaceAll(folders.cluster, 'FOLDER'),
  timeOfCreation: (text) => text.replace(/created at \d+:\d+:\d+(\s[AP]M)?/g, 'created at TIME'),
  today: (text) => text.replace(/\d{4}-\d\d-\d\dT/g, 'DATE').replace(/\b[A-Z][a-z]+day\b/g, 'WEEKDAY'),
};

const ENTRANCES = [
  { name: 'its own address', path: (server) => `/mcp/servers/${server}`, keepsSchemas: true },
  { name: '/mcp', path: () => '/mcp', isPrefixed: true },
  { name: 'a virtual server', path: (server) => `/mcp/virtual/${server}` },
  { name: 'call_tool', path: () => '/mcp', isPrefixed: true, wrapsCalls: true },
];

/** Connects. Returns a function that sends a request, and returns all that the client saw of it. */
async function connect(transport, era, folder) {
  const options = { capabilities };
  if (era === 'modern') options.versionNegotiation = { mode: { pin: '2026-07-28' } };
  const client = new Client({ name: 'test', version: '1' }, options);
  let seen;
  const answerWith = (answer) => (request) => {
    const { _meta, ...question } = request.params;
    seen.asked.push(question);
    return answer;
  };
  const sampled = { role: 'assistant', model: 'atlas', content: { type: 'text', text: 'Paris' } };
  client.setRequestHandler('elicitation/create', answerWith({ action: 'accept', content: { name: 'Ada' } }));
  client.setRequestHandler('sampling/createMessage', answerWith(sampled));
  client.setRequestHandler('roots/list', () => ({ roots: [{ uri: pathToFileURL(`${folder}/files`).href }] }));
  client.setNotificationHandler('notifications/progress', ({ params }) => seen.progress.push(params));
  await client.connect(transport);
  const send = async ({ method, params }) => {
    seen = { asked: [], progress: [] };
    try {
      seen.result = await client.request({ method, params: { ...params, _meta: { progressToken: 'step' } } }, unchanged);
    } catch ({ code, message, data }) {
      seen.error = { code, message, data };
    }
    // The SDK delivers notifications asynchronously.
    await nextTurn();
    return seen;
  };
  return { send, close: () => client.close() };
}

/** The request as it is sent at `/mcp`. */
function prefixedRequest(request, server, wrapsCalls) {
  const { method, params } = structuredClone(request);
  for (const target of [params, params.ref]) {
    if (target?.name) target.name = `${server}__${target.name}`;
    if (target?.uri) target.uri = `troupe://${server}/${target.uri}`;
  }
  return { method, params: wrapsCalls ? { name: 'call_tool', arguments: params } : params };
}

/** A direct result with the names that it must have at `/mcp`. */
function prefixedResult(seen, server) {
  const prefixed = (name, value) => (['uri', 'uriTemplate'].includes(name) && typeof value === 'string' ? `troupe://${server}/${value}` : value);
  const copy = JSON.parse(JSON.stringify(seen), prefixed);
  for (const entry of LISTS.flatMap((list) => copy.result?.[list] ?? [])) entry.name = `${server}__${entry.name}`;
  return copy;
}

/** A direct result as it must be in a list that Troupe composes: each closed output schema declares the notice. */
function withDeclaredNotices(seen) {
  const copy = structuredClone(seen);
  for (const { outputSchema } of copy.result?.tools ?? []) {
    if (outputSchema?.additionalProperties === false) outputSchema.properties['troupe/notice'] = { type: 'string' };
  }
  return copy;
}

/** `/mcp` lists the entries of all servers. */
function keepEntriesOf(server, result) {
  for (const list of LISTS.filter((list) => result?.[list])) {
    result[list] = result[list].filter((entry) => entry.name.startsWith(`${server}__`));
  }
}

/** Removes what 2026-07-28 adds to every result. Most of the servers cannot be asked directly in that revision. */
function dropModernEnvelope(result) {
  if (!result) return;
  for (const field of ['resultType', 'ttlMs', 'cacheScope']) delete result[field];
  delete result._meta?.['io.modelcontextprotocol/serverInfo'];
  if (result._meta && Object.keys(result._meta).length === 0) delete result._meta;
}

function normalised(seen) {
  return JSON.parse(Object.values(VARYING).reduce((text, rule) => rule(text), JSON.stringify(seen)));
}

/** The places at which two JSON values differ. */
function differences(direct, through, path) {
  const isNested = (value) => typeof value === 'object' && value !== null;
  if (isNested(direct) && isNested(through) && Array.isArray(direct) === Array.isArray(through)) {
    const names = new Set([...Object.keys(direct), ...Object.keys(through)]);
    return [...names].flatMap((name) => differences(direct[name], through[name], `${path}.${name}`));
  }
  const shown = (value) => JSON.stringify(value)?.slice(0, 200);
  return direct === through ? [] : [`${path}: directly ${shown(direct)}, through Troupe ${shown(through)}`];
}

const report = { compared: 0, asked: 0, progress: 0, differences: [] };
const titleOf = ({ method, params }) => `${method} ${params.name ?? params.uri ?? ''}`;

async function runDirectly(server) {
  const transport = new StdioClientTransport({ ...servers[server], stderr: 'ignore' });
  const client = await connect(transport, 'legacy', folders.direct);
  const all = [];
  for (const request of script(folders.direct)[server]) {
    const seen = await client.send(request);
    // Two equal failures must not pass for a success.
    if (Boolean(seen.error || seen.result.isError) !== Boolean(request.fails)) {
      throw new Error(`${server}, directly, ${titleOf(request)}: ${JSON.stringify(seen)}`);
    }
    report.asked += seen.asked.length;
    report.progress += seen.progress.length;
    all.push(seen);
  }
  await client.close();
  return all;
}

async function compare(server, direct, entrance, era, node) {
  const requestInit = { headers: { Authorization: `Bearer ${key}` } };
  const transport = new StreamableHTTPClientTransport(new URL(entrance.path(server), node), { requestInit });
  const client = await connect(transport, era, folders.cluster);
  for (const [step, request] of script(folders.cluster)[server].entries()) {
    const { isPrefixed, wrapsCalls } = entrance;
    if (wrapsCalls && request.method !== 'tools/call') continue;
    const seen = await client.send(isPrefixed ? prefixedRequest(request, server, wrapsCalls) : request);
    if (isPrefixed) keepEntriesOf(server, seen.result);
    if (era === 'modern') dropModernEnvelope(seen.result);
    const declared = entrance.keepsSchemas ? direct[step] : withDeclaredNotices(direct[step]);
    const expected = isPrefixed ? prefixedResult(declared, server) : declared;
    const place = `${server}, ${entrance.name}, ${era} client, ${titleOf(request)}: `;
    report.differences.push(...differences(normalised(expected), normalised(seen), place));
    report.compared += 1;
  }
  await client.close();
}

// A server has one client at a time, and each client enters at the next node.
async function use(server, turn) {
  const direct = await runDirectly(server);
  for (const era of ['legacy', 'modern']) {
    for (const entrance of ENTRANCES) await compare(server, direct, entrance, era, nodes[turn++ % nodes.length]);
  }
}

await Promise.all(Object.keys(servers).map(use));
console.log(JSON.stringify(report));
