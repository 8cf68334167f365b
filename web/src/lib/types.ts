// The types of the API. `npm run check` generates `schemas.d.ts` from the OpenAPI document.
import type { components } from "./schemas";

export type * from "./schemas";

/** The document has a schema for the pages of each kind of item. They differ only in their items. */
export type Page<T> = Omit<components["schemas"]["Page_User"], "items"> & { items: T[] };

// The document declares these fields more narrowly than the node reads or writes them.
type Corrected<Name extends keyof components["schemas"], Fields> = Omit<components["schemas"][Name], keyof Fields> & Fields;
/** `null` removes an entry. */
type MapPatch = Record<string, string | null>;
type ObjectOrText = Record<string, unknown> | string;

export type OpenApiSource = Corrected<"OpenApiSource", { document?: ObjectOrText | null; security?: MapPatch }>;
export type NewServer = Corrected<"NewServer", { openapi?: OpenApiSource | null }>;
export type ServerPatch = Corrected<"ServerPatch", { openapi?: OpenApiSource | null; headers?: MapPatch; env?: MapPatch }>;
export type ToolChange = Corrected<"ToolChange", { accepted: ObjectOrText; changed: ObjectOrText }>;
