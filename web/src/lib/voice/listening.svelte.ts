// Voice input, from the press of the button to the transcript.
import { Microphone } from "./microphone";
import { voiceSettings } from "./settings.svelte";
import { Sketch } from "./sketch";
import { loudness, SAMPLE_RATE_HZ, toPcm } from "./sound";
import { TranscriptionSession } from "./transcription";

type Stage =
  | "off"
  /** Connecting to the node, then waiting for permission to use the microphone. */
  | "starting"
  | "listening"
  /** Recording has ended; the transcript is not complete yet. */
  | "understanding";

/** Recording continues for a moment, because people release the button during the last word. */
const TAIL_MS = 250;
/** The node accepts up to two minutes of audio. */
const SAMPLES_MAX = 110 * SAMPLE_RATE_HZ;
const LEVELS_MAX = 32;

export class Listening {
  stage = $state<Stage>("off");
  /** Whether speech has been detected. */
  speaking = $state(false);
  /** The latest sound levels, 0 to 1, newest last. */
  levels = $state.raw<number[]>([]);
  /** The transcript so far. */
  partial = $state("");
  problem = $state<string | null>(null);

  #transcription: TranscriptionSession | null = null;
  #microphone: Microphone | null = null;
  #handsFree = false;
  #samples = 0;
  readonly #sketch = new Sketch((text) => (this.partial = text));

  /** `onwords` receives the transcript; `onspeech` runs when speech starts. */
  constructor(
    private readonly onwords: (text: string) => void,
    private readonly onspeech: () => void,
  ) {}

  start(): void {
    this.stop();
    this.problem = null;
    this.stage = "starting";
    this.#samples = 0;
    this.#handsFree = voiceSettings.values.handsFree;
    const transcription = new TranscriptionSession(this.#handsFree, {
      ready: () => void this.#open(transcription),
      started: () => this.#begin(),
      stopped: () => {
        this.speaking = false;
        this.#sketch.end();
      },
      transcript: (text) => this.#understood(text),
      failed: (message) => this.#fail(message),
    });
    this.#transcription = transcription;
  }

  /** Ends the recording and requests its transcript. */
  finish(): void {
    if (this.#handsFree || this.stage !== "listening") return this.stop();
    this.stage = "understanding";
    const transcription = this.#transcription;
    setTimeout(() => {
      if (this.#transcription !== transcription) return;
      this.#closeMicrophone();
      if (this.#samples * 10 < SAMPLE_RATE_HZ) this.stop();
      else transcription?.commit();
    }, TAIL_MS);
  }

  /** Discards the recording. */
  stop(): void {
    this.#closeMicrophone();
    this.#transcription?.close();
    this.#transcription = null;
    this.#sketch.end();
    this.speaking = false;
    this.partial = "";
    this.stage = "off";
  }

  async #open(transcription: TranscriptionSession): Promise<void> {
    try {
      const microphone = await Microphone.open(
        voiceSettings.values.deviceId,
        (samples) => this.#hear(samples),
        () => this.#fail("The microphone was disconnected, or the browser revoked its permission."),
      );
      if (this.#transcription !== transcription) return microphone.close(); // stopped meanwhile
      this.#microphone = microphone;
      this.stage = "listening";
      if (!this.#handsFree) this.#begin();
    } catch (error) {
      if (this.#transcription === transcription) this.#fail((error as Error).message);
    }
  }

  #begin(): void {
    this.speaking = true;
    this.#sketch.begin();
    this.onspeech();
  }

  #hear(samples: Float32Array<ArrayBuffer>): void {
    if (!this.#microphone) return;
    const pcm = toPcm(samples);
    this.#samples += pcm.length;
    this.levels = [...this.levels, loudness(samples)].slice(-LEVELS_MAX);
    this.#transcription?.append(pcm);
    this.#sketch.hear(pcm);
    if (!this.#handsFree && this.stage === "listening" && this.#samples > SAMPLES_MAX) this.finish();
  }

  #understood(text: string): void {
    if (this.#handsFree) {
      if (!this.speaking) this.partial = "";
    } else {
      this.stop();
      if (!text) this.problem = "No speech was recognised. Check that the right microphone is selected.";
    }
    if (text) this.onwords(text);
  }

  #fail(message: string): void {
    this.stop();
    this.problem = message;
  }

  #closeMicrophone(): void {
    this.#microphone?.close();
    this.#microphone = null;
    this.levels = [];
  }
}
