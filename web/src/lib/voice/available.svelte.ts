// Whether the node offers speech recognition and speech output. Requested once, at the first use.
import { modelNames, MULTILINGUAL_MODEL, SPEECH_MODELS, TRANSCRIPTION_MODELS } from "./openai";

class Speech {
  #names = $state.raw<string[] | null>(null);
  #asked = false;

  /** Whether speech recognition is available; null while unknown. */
  get listens(): boolean | null {
    return this.#has(TRANSCRIPTION_MODELS);
  }

  /** Whether the browser names another language than English, and the node would take that language for English. */
  get mayMishear(): boolean {
    return this.#has([MULTILINGUAL_MODEL]) === false && navigator.languages.some((language) => !language.startsWith("en"));
  }

  /** Whether speech output is available; null while unknown. */
  get speaks(): boolean | null {
    return this.#has(SPEECH_MODELS);
  }

  #has(models: string[]): boolean | null {
    if (!this.#asked) void this.look();
    return this.#names && models.some((name) => this.#names?.includes(name));
  }

  async look(): Promise<void> {
    this.#asked = true;
    try {
      this.#names = await modelNames();
    } catch {
      this.#asked = false; // the next page looks again
    }
  }
}

export const speech = new Speech();
