// What `write` asks the person. The shell shows the oldest open question above the form.
import type { Consequence } from "../types";
import type { Side } from "./merge";

export type ShownConflict = { field: string; mine: string; theirs: string };
export type Question =
  | { kind: "conflicts"; subject: string; conflicts: ShownConflict[] }
  | { kind: "removed"; subject: string }
  /** Without `items`, the consequences are unknown. */
  | { kind: "consequences"; subject: string; action: string; items?: Consequence[] };
/** `null` cancels the change. */
export type OpenQuestion = { question: Question; answer: (side: Side | null) => void };

export const questions = new (class {
  open = $state.raw<OpenQuestion[]>([]);

  /** Resolves with the side that wins, which is "mine" for a plain confirmation. A cancellation rejects, as `wasAborted` recognises. */
  ask(question: Question): Promise<Side> {
    return new Promise((resolve, reject) => {
      const asked: OpenQuestion = {
        question,
        answer: (side) => {
          this.open = this.open.filter((other) => other !== asked);
          if (side) resolve(side);
          else reject(new DOMException("The change was cancelled.", "AbortError"));
        },
      };
      this.open = [...this.open, asked];
    });
  }
})();
