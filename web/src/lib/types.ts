// The types of the API. `npm run check` generates `schemas.d.ts` from the OpenAPI document.
import type { components } from "./schemas";

export type * from "./schemas";

/** The document has a schema for the pages of each kind of item. They differ only in their items. */
export type Page<T> = Omit<components["schemas"]["Page_User"], "items"> & { items: T[] };
