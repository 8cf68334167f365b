// The types of the API. `npm run check` generates `schemas.d.ts` from the OpenAPI document.
import type { components } from "./schemas";

export type * from "./schemas";

/** The document has a schema for the pages of each kind of item. They differ only in their items. */
export type Page<T> = Omit<components["schemas"]["Page_KeyInfo"], "items"> & { items: T[] };

// These fields can also be texts. The document declares only objects.
type Corrected<Name extends keyof components["schemas"], Fields> = Omit<components["schemas"][Name], keyof Fields> & Fields;
type ObjectOrText = Record<string, unknown> | string;

export type OpenApiSource = Corrected<"OpenApiSource", { document?: ObjectOrText | null }>;
export type NewServer = Corrected<"NewServer", { openapi?: OpenApiSource | null }>;
export type ServerPatch = Corrected<"ServerPatch", { openapi?: OpenApiSource | null }>;
export type ToolChange = Corrected<"ToolChange", { accepted: ObjectOrText; changed: ObjectOrText }>;
