// Reads answers out, one at a time. The next part is generated while one is played.
import { wasAborted } from "$lib/api";
import { toasts } from "$lib/toasts.svelte";
import { speak } from "./openai";
import { completeSentences, partsOf, placeOf, progressAt } from "./parts";
import { voiceSettings } from "./settings.svelte";
import { SAMPLE_RATE_HZ, wav } from "./sound";

type Stage = "off" | "loading" | "playing" | "paused";

class Player {
  /** The turn whose answer is read out. */
  turnId = $state<string | null>(null);
  stage = $state<Stage>("off");
  /** 0 to 1. */
  progress = $state(0);

  #parts: string[] = [];
  #index = 0;
  /** The text that is in the parts, while more of it is being written. */
  #written: string | null = null;
  /** The requested audio of parts, by index. */
  #sounds = new Map<number, Promise<Blob>>();
  #making = new AbortController();
  /** One element plays all parts: Safari allows sound only from an element that was once started within a gesture. */
  #audio: HTMLAudioElement | null = null;

  /** Plays a moment of silence, so that answers may be played later. Call it within a click or the press of a key. */
  allowSound(): void {
    if (this.stage === "playing" || this.stage === "paused" || this.#audio?.paused === false) return;
    const silence = wav([new Int16Array(SAMPLE_RATE_HZ / 20)]);
    this.#load(silence).play().catch(() => {}); // a refusal is reported when an answer is played
  }

  play(turnId: string, text: string): void {
    this.stop();
    this.allowSound();
    this.#parts = partsOf(text);
    if (this.#parts.length === 0) return;
    this.turnId = turnId;
    void this.#playPart(0, 0);
  }

  /** Begins to read an answer that is still being written, after the text that is already said. */
  follow(turnId: string, said: string): void {
    this.stop();
    this.turnId = turnId;
    this.stage = "loading";
    this.#parts = [];
    this.#index = 0;
    this.#written = said;
  }

  /** Takes the followed answer as far as it is written. Does nothing once the reading was stopped. */
  update(text: string, isComplete: boolean): void {
    if (this.#written === null) return;
    const isContinued = text.startsWith(this.#written);
    // The node may correct the beginning of an answer at its end.
    if (!isContinued && !isComplete) return;
    const rest = isContinued ? text.slice(this.#written.length) : text;
    const added = isComplete ? rest : completeSentences(rest);
    const isWaiting = this.#index === this.#parts.length;
    this.#written = isComplete ? null : this.#written + added;
    this.#parts.push(...partsOf(added));
    if (isWaiting) void this.#playPart(this.#index, 0);
    else this.#prefetch();
  }

  pause(): void {
    if (this.stage !== "playing") return;
    this.#audio?.pause();
    this.stage = "paused";
  }

  resume(): void {
    if (this.stage !== "paused") return;
    this.stage = "playing";
    void this.#audio?.play();
  }

  seek(progress: number): void {
    const { index, share } = placeOf(this.#parts, progress);
    this.progress = progress;
    void this.#playPart(index, share);
  }

  setSpeed(speed: number): void {
    voiceSettings.set({ speed });
    if (this.#audio) this.#audio.playbackRate = speed;
  }

  stop(): void {
    this.#making.abort();
    this.#making = new AbortController();
    this.#sounds.clear();
    this.#written = null;
    this.#silence();
    this.turnId = null;
    this.progress = 0;
    this.stage = "off";
  }

  async #playPart(index: number, share: number): Promise<void> {
    this.#silence();
    this.#index = index;
    this.stage = "loading";
    if (index === this.#parts.length) {
      if (this.#written === null) this.stop();
      return;
    }
    const making = this.#making;
    const isOver = () => making !== this.#making || this.#index !== index || this.stage !== "loading";
    try {
      const sound = await this.#sound(index);
      if (isOver()) return;
      const audio = this.#load(sound);
      audio.defaultPlaybackRate = audio.playbackRate = voiceSettings.values.speed;
      audio.ontimeupdate = () => (this.progress = progressAt(this.#parts, index, audio.currentTime / (audio.duration || 1)));
      audio.onended = () => void this.#playPart(index + 1, 0);
      if (share > 0) audio.onloadedmetadata = () => (audio.currentTime = audio.duration * share);
      await audio.play();
      this.stage = "playing";
      this.#prefetch();
    } catch (error) {
      if (wasAborted(error) || making !== this.#making) return;
      this.stop();
      toasts.failed("Answer not read aloud", error);
    }
  }

  #prefetch(): void {
    const next = this.#index + 1;
    if (next < this.#parts.length) this.#sound(next).catch(() => {}); // reported when this part is played
  }

  #sound(index: number): Promise<Blob> {
    const known = this.#sounds.get(index);
    if (known) return known;
    const sound = speak(this.#parts[index]!, voiceSettings.values.voice, this.#making.signal);
    this.#sounds.set(index, sound);
    return sound;
  }

  #load(sound: Blob): HTMLAudioElement {
    this.#silence();
    const audio = (this.#audio ??= new Audio());
    const before = audio.src;
    audio.src = URL.createObjectURL(sound);
    URL.revokeObjectURL(before);
    return audio;
  }

  #silence(): void {
    const audio = this.#audio;
    if (!audio) return;
    audio.onended = audio.ontimeupdate = audio.onloadedmetadata = null;
    audio.pause();
  }
}

export const player = new Player();
