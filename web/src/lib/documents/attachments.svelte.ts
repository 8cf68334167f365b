// Attachments of the next question: files with their progress, and a screenshot.
import { ProblemError, wasAborted } from "$lib/api";
import { lacksImageModel } from "$lib/models";
import { plural } from "$lib/format";
import { type ScreenShot, sendScreenShot } from "$lib/screen";
import { toasts } from "$lib/toasts.svelte";
import type { Document } from "$lib/types";
import { document, upload, type UploadOptions } from "./api";

export type GivenFile = {
  key: number;
  name: string;
  mediaType: string;
  /** URL of a preview, for pictures. */
  preview: string | null;
  stage: "uploading" | Document["status"];
  /** Progress of the current stage, 0 to 1. */
  progress: number;
  id: string | null;
  problem: string | null;
  /** Whether the file was not read because the model for images is missing. */
  needsImageModel?: boolean;
  /** What was not read, and what is wrong with the file. */
  notes: string[];
  /** The upload, if it was refused because another document has its name. */
  refused?: { file: File; options: UploadOptions };
};

const DOCUMENT_EXISTS = "T6105";
const LOOK_EVERY_MS = 400;
export const ATTACHMENTS_MAX = 16;

export class Attachments {
  items = $state.raw<GivenFile[]>([]);
  /** The screenshot, which is sent together with the question. */
  screen = $state.raw<ScreenShot | null>(null);
  #next = 1;
  #giving = new Map<number, AbortController>();
  #waiting: (() => void)[] = [];

  get isBusy(): boolean {
    return this.items.some(({ stage }) => stage !== "ready" && stage !== "failed");
  }

  /** The documents that are ready. */
  get ids(): string[] {
    return this.items.flatMap(({ id, stage }) => (id && stage === "ready" ? [id] : []));
  }

  add(files: Iterable<File>, options: UploadOptions = { attachment: true }): void {
    const given = [...files];
    const added = given.slice(0, Math.max(0, ATTACHMENTS_MAX - this.items.length));
    for (const file of added) void this.#give(file, options);
    const excess = given.length - added.length;
    if (excess > 0) toasts.failed(`${plural(excess, "file")} not added`, `the limit is ${ATTACHMENTS_MAX} files at a time`);
  }

  /** Uploads a refused file again, as the next version of the document that has its name. */
  replace(key: number): void {
    const refused = this.items.find((item) => item.key === key)?.refused;
    if (!refused) return;
    this.#drop([key]);
    void this.#give(refused.file, { ...refused.options, replace: true });
  }

  /** Removes an attachment. An uploaded file stays in the library, where it may have been before. */
  remove(key: number): void {
    this.#giving.get(key)?.abort();
    this.#drop([key]);
  }

  /** Waits until the node has processed all files; throws if one failed. `signal` ends only the wait. */
  async settled(signal?: AbortSignal): Promise<void> {
    while (this.isBusy && !signal?.aborted) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
        signal?.addEventListener("abort", () => resolve(), { once: true });
      });
    }
    signal?.throwIfAborted();
    const failed = this.items.find(({ stage }) => stage === "failed");
    if (failed) throw new Error(`${failed.name} cannot be read. Remove this file, then send the question again`);
    if (this.screen) await sendScreenShot(this.screen);
  }

  setScreen(shot: ScreenShot | null): void {
    if (this.screen) URL.revokeObjectURL(this.screen.url);
    this.screen = shot;
  }

  /** Removes the screenshot and all processed files. */
  clear(): void {
    this.setScreen(null);
    this.#drop(this.items.filter(({ stage }) => stage === "ready").map(({ key }) => key));
  }

  /** Cancels uploads and polling. The node continues to process the files that it has. */
  close(): void {
    for (const giving of this.#giving.values()) giving.abort();
    this.setScreen(null);
    this.#drop(this.items.map(({ key }) => key));
  }

  async #give(file: File, options: UploadOptions): Promise<void> {
    const key = this.#next++;
    const giving = new AbortController();
    this.#giving.set(key, giving);
    const preview = file.type.startsWith("image/") ? URL.createObjectURL(file) : null;
    this.items = [...this.items, { key, name: file.name, mediaType: file.type, preview, stage: "uploading", progress: 0, id: null, problem: null, notes: [] }];
    try {
      let read = await upload(file, (progress) => this.#change(key, { progress }), giving.signal, options);
      for (;;) {
        this.#change(key, { id: read.id, stage: read.status, progress: read.progress, problem: read.problem?.detail ?? null, needsImageModel: lacksImageModel(read.problem), notes: read.notes ?? [] });
        if (read.status === "ready" || read.status === "failed") break;
        await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
        if (giving.signal.aborted) break;
        read = await document(read.id, giving.signal);
      }
    } catch (error) {
      if (error instanceof ProblemError && error.code === DOCUMENT_EXISTS) this.#change(key, { stage: "failed", problem: "Another document has this name.", refused: { file, options } });
      else if (!wasAborted(error)) this.#change(key, { stage: "failed", problem: (error as Error).message });
    } finally {
      this.#giving.delete(key);
    }
  }

  #change(key: number, change: Partial<GivenFile>): void {
    this.items = this.items.map((item) => (item.key === key ? { ...item, ...change } : item));
    this.#wake();
  }

  #drop(keys: number[]): void {
    for (const { key, preview } of this.items) if (preview && keys.includes(key)) URL.revokeObjectURL(preview);
    this.items = this.items.filter(({ key }) => !keys.includes(key));
    this.#wake();
  }

  #wake(): void {
    if (this.isBusy) return;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
