// The addresses of documents, `COLLECTION/PATH`, and the folders that they form. Pure.

type Addressed = { address?: string; name: string };

/** As citations name a document: without the collection, if that is the personal one. */
export function citedName({ address, name }: Addressed): string {
  return typeof address === "string" && address !== "" ? address.replace(/^personal\//, "") : name;
}

export function inFolder<T extends Addressed>(documents: T[], folder: string[]): T[] {
  const prefix = folder.map((name) => `${name}/`).join("");
  return documents.filter(({ address }) => address?.startsWith(prefix));
}

/** The folders right below this one, by name. At the top, these are the collections. */
export function subfolders(documents: Addressed[], folder: string[]): string[] {
  const names = inFolder(documents, folder).flatMap(({ address = "" }) => address.split("/").slice(0, -1)[folder.length] ?? []);
  return [...new Set(names)].sort((one, other) => one.localeCompare(other, undefined, { numeric: true }));
}
