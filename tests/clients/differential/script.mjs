// The requests for each server, whose files are in this folder. A server's requests undo their changes, so they can be repeated.
// `fails` marks those that must fail directly; all others must succeed.
const call = (name, values = {}) => ({ method: 'tools/call', params: { name, arguments: values } });
const prompt = (name, values = {}) => ({ method: 'prompts/get', params: { name, arguments: values } });
const read = (uri) => ({ method: 'resources/read', params: { uri } });
const list = (kind) => ({ method: `${kind}/list`, params: {} });
const complete = (ref, name, value) => ({ method: 'completion/complete', params: { ref, argument: { name, value } } });
const failing = (request) => ({ ...request, fails: true });

export const script = (folder) => ({
  everything: [
    ...['tools', 'prompts', 'resources', 'resources/templates'].map(list),
    call('echo', { message: 'Grüße, "世界"\n🎭' }),
    call('get-sum', { a: 0.1, b: 1e21 }),
    failing(call('get-sum', { a: 'one' })),
    call('get-tiny-image'),
    call('get-annotated-message', { messageType: 'error', includeImage: true }),
    call('get-structured-content', { location: 'Chicago' }),
    call('get-resource-links', { count: 3 }),
    call('get-resource-reference', { resourceType: 'Text', resourceId: 2 }),
    call('trigger-long-running-operation', { duration: 0.1, steps: 3 }),
    call('trigger-elicitation-request'),
    call('trigger-sampling-request', { prompt: 'The capital of France?' }),
    read('demo://resource/static/document/architecture.md'),
    read('demo://resource/dynamic/text/2'),
    failing(read('demo://resource/dynamic/text/none')),
    prompt('args-prompt', { city: 'Oslo' }),
    prompt('resource-prompt', { resourceType: 'Text', resourceId: '1' }),
    failing(prompt('args-prompt')),
    complete({ type: 'ref/prompt', name: 'completable-prompt' }, 'department', 'S'),
    complete({ type: 'ref/resource', uri: 'demo://resource/dynamic/text/{resourceId}' }, 'resourceId', '1'),
  ],
  filesystem: [
    list('tools'),
    call('list_allowed_directories'),
    call('write_file', { path: `${folder}/files/note.txt`, content: 'one\r\ntwo\n'.repeat(5000) }),
    call('read_text_file', { path: `${folder}/files/note.txt` }),
    call('directory_tree', { path: `${folder}/files` }),
    failing(call('read_text_file', { path: `${folder}/files/missing.txt` })),
  ],
  memory: [
    list('tools'),
    call('create_entities', { entities: [{ name: 'Ada', entityType: 'person', observations: ['counts'] }] }),
    call('read_graph'),
    failing(call('add_observations', { observations: [{ entityName: 'Bob', contents: ['reads'] }] })),
    call('delete_entities', { entityNames: ['Ada'] }),
  ],
  time: [
    list('tools'),
    call('convert_time', { source_timezone: 'UTC', time: '09:30', target_timezone: 'Asia/Tokyo' }),
    failing(call('get_current_time', { timezone: 'Mars/Olympus' })),
  ],
  git: [
    list('tools'),
    call('git_status', { repo_path: `${folder}/repository` }),
    failing(call('git_show', { repo_path: `${folder}/repository`, revision: 'missing' })),
  ],
  sqlite: [
    ...['tools', 'prompts', 'resources'].map(list),
    call('create_table', { query: 'CREATE TABLE IF NOT EXISTS parts (name TEXT)' }),
    call('write_query', { query: "INSERT INTO parts VALUES ('bolt')" }),
    call('read_query', { query: 'SELECT * FROM parts' }),
    // This server reports an error as a plain result.
    call('read_query', { query: 'SELECT * FROM missing' }),
    call('write_query', { query: 'DELETE FROM parts' }),
    read('memo://insights'),
    prompt('mcp-demo', { topic: 'parts' }),
    failing(prompt('mcp-demo')),
  ],
  orders: [
    ...['tools', 'resources/templates'].map(list),
    call('cancel', { order: 7 }),
    call('pack', { parcels: 3 }),
    failing(call('pack', { parcels: 'some' })),
    read('orders://7/state'),
  ],
});
