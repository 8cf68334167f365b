// The OpenAI provider of the AI SDK with its default settings: `openai_ai_sdk.mjs PACKAGES URL KEY MODEL`, where PACKAGES is the folder
// that holds node_modules, URL ends with /v1 and MODEL is a virtual server. Prints what it saw as one JSON object.
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const [packages, baseURL, apiKey, virtual] = process.argv.slice(2);
const require = createRequire(pathToFileURL(`${packages}/package.json`));
const load = (name) => import(pathToFileURL(require.resolve(name)).href);
const { embed, generateSpeech, generateText, streamText, transcribe } = await load('ai');
const { createOpenAI } = await load('@ai-sdk/openai');
const openai = createOpenAI({ baseURL, apiKey });
const user = (content) => ({ role: 'user', content });
const called = (results) => results.map(({ toolName, output }) => [output.serverLabel, toolName]);
const seen = {};

const question = user('what time is it in Tokyo?');
const first = await generateText({ model: openai('troupe'), messages: [question] });
seen.first = { text: first.text, calls: called(first.toolResults), finish: first.finishReason, usage: first.usage };
const second = streamText({
  model: openai('troupe'),
  messages: [question, ...first.responseMessages, user('and in Paris?')],
});
let text = '';
for await (const piece of second.textStream) text += piece;
seen.second = { text, calls: called(await second.toolResults), finish: await second.finishReason };
const chat = await generateText({ model: openai.chat(virtual), messages: [question] });
seen.chat = { text: chat.text };

const { embedding } = await embed({ model: openai.embedding('text-embedding-3-small'), value: 'hello' });
seen.dimensions = embedding.length;

const { data: models } = await (await fetch(`${baseURL}/models`, { headers: { Authorization: `Bearer ${apiKey}` } })).json();
if (models.some(({ id }) => id === 'hibari')) {
  const { audio } = await generateSpeech({ model: openai.speech('tts-1'), text: question.content });
  const heard = await transcribe({ model: openai.transcription('whisper-1'), audio: audio.uint8Array });
  seen.spoken = { mediaType: audio.mediaType, heard: heard.text };
}
console.log(JSON.stringify(seen));
