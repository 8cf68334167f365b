// The speech endpoints of the node's OpenAI API, whose errors have their own format.
import { here } from "$lib/address";
import { ProblemError } from "$lib/api";
import { wav } from "./sound";
import { type Voice, VOICES } from "./voices";

const TRANSCRIPTION_MODEL = "moonshine-tiny-en";
export const MULTILINGUAL_MODEL = "whisper-base";
/** Speech recognition needs one of these models. */
export const TRANSCRIPTION_MODELS = [TRANSCRIPTION_MODEL, MULTILINGUAL_MODEL];
const SPEECH_MODEL = "hibari";
const USUAL_VOICE = "heart";
const VOICES_MODEL = "kokoro";
/** Reading answers out needs one of these models. */
export const SPEECH_MODELS = [SPEECH_MODEL, VOICES_MODEL];
const MODEL_MISSING = "model_missing";

/** The transcript of an audio file. */
export async function transcribe(file: Blob, signal?: AbortSignal): Promise<string> {
  const form = new FormData();
  form.set("model", TRANSCRIPTION_MODEL);
  form.set("file", file, "speech.wav");
  const answer = await ask("/v1/audio/transcriptions", { body: form, signal });
  return ((await answer.json()) as { text: string }).text.trim();
}

/** The installed models. */
export async function modelNames(): Promise<string[]> {
  const answer = await ask("/v1/models", { method: "GET" });
  const { data } = (await answer.json()) as { data: { id: string }[] };
  return data.map((model) => model.id);
}

/** Voices besides the default; none if their model is not installed. */
export async function voices(): Promise<Voice[]> {
  return (await modelNames()).includes(VOICES_MODEL) ? VOICES : [];
}

/** A text as audio; with the default voice if the chosen one is not installed. */
export async function speak(text: string, voice: string, signal?: AbortSignal): Promise<Blob> {
  const speaker = voice ? { model: VOICES_MODEL, voice } : { model: SPEECH_MODEL, voice: USUAL_VOICE };
  const body = JSON.stringify({ ...speaker, input: text, response_format: "pcm" });
  const spoken = ask("/v1/audio/speech", { body, signal, headers: { "content-type": "application/json" } });
  const answer = await spoken.catch((error: unknown) => {
    if (voice && error instanceof ProblemError && error.code === MODEL_MISSING) return null;
    throw error;
  });
  if (!answer) return speak(text, "", signal);
  return wav([new Int16Array(await answer.arrayBuffer())]); // The header needs the length, which a streamed file lacks.
}

async function ask(path: string, request: RequestInit): Promise<Response> {
  const answer = await fetch(here(path), { method: "POST", credentials: "same-origin", ...request });
  if (answer.ok) return answer;
  const { error } = (await answer.json().catch(() => ({}))) as { error?: { message: string; code?: string } };
  throw new ProblemError(answer.status, error?.message ?? `${answer.status} ${answer.statusText}`, error?.code);
}
