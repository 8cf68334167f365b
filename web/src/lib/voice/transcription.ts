// Speech recognition through a session of the node's Realtime API that only transcribes.
import { socketHere } from "$lib/address";
import { base64 } from "./sound";

export type TranscriptionHandlers = {
  /** The node is ready to receive audio. */
  ready: () => void;
  /** Speech has started. Only with voice activity detection. */
  started: () => void;
  /** Speech has ended; its transcript follows. */
  stopped: () => void;
  /** The transcript; empty if the audio contains no words. */
  transcript: (text: string) => void;
  /** An error; the message says what to do. */
  failed: (message: string) => void;
};

type ServerEvent = { type: string; transcript?: string; item_id?: string; error?: { message: string } };

export class TranscriptionSession {
  readonly #socket: WebSocket;

  /** With `usesVad` (voice activity detection), the node detects when speech starts and ends; without, `commit` ends the speech. */
  constructor(usesVad: boolean, handlers: TranscriptionHandlers) {
    const socket = new WebSocket(socketHere("/v1/realtime"));
    this.#socket = socket;
    const detection = usesVad ? { type: "server_vad", silence_duration_ms: 700, create_response: false, interrupt_response: false } : null;
    const session = { type: "realtime", output_modalities: ["text"], audio: { input: { turn_detection: detection } } };
    socket.onopen = () => {
      this.#send({ type: "session.update", session });
      this.#send({ type: "input_audio_buffer.clear" }); // a node without speech recognition answers with an error
    };
    socket.onclose = ({ reason }) => !this.#closed && handlers.failed(reason || "The connection to Troupe was lost. Try again.");
    socket.onmessage = ({ data }) => this.#handle(JSON.parse(data as string) as ServerEvent, handlers);
  }

  #closed = false;

  append(pcm: Int16Array): void {
    this.#send({ type: "input_audio_buffer.append", audio: base64(pcm) });
  }

  commit(): void {
    this.#send({ type: "input_audio_buffer.commit" });
  }

  close(): void {
    this.#closed = true;
    this.#socket.close();
  }

  #handle(event: ServerEvent, handlers: TranscriptionHandlers): void {
    if (this.#closed) return;
    switch (event.type) {
      case "input_audio_buffer.cleared":
        return handlers.ready();
      case "input_audio_buffer.speech_started":
        return handlers.started();
      case "input_audio_buffer.speech_stopped":
        return handlers.stopped();
      case "conversation.item.input_audio_transcription.completed":
        // The conversation keeps the text, so the session need not.
        this.#send({ type: "conversation.item.delete", item_id: event.item_id });
        return handlers.transcript(event.transcript?.trim() ?? "");
      case "conversation.item.input_audio_transcription.failed":
      case "error":
        return handlers.failed(event.error?.message ?? "Speech recognition failed.");
    }
  }

  #send(event: object): void {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(event));
  }
}
