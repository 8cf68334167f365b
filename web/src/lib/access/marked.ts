// The row of a list that a link has named.
import { createAttachmentKey } from "svelte/attachments";

export const MARKED = { class: "bg-accent-soft", "aria-current": true };
export const MARKED_IN_VIEW = { ...MARKED, [createAttachmentKey()]: (row: HTMLElement) => row.scrollIntoView({ block: "center" }) };
