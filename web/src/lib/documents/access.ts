// Who may read and remove a document. The node decides; the page only avoids offering what the node would refuse. Pure.
import type { Collection, CollectionPatch, Document } from "$lib/types";

/** The collection of private documents, which everyone has. */
const PERSONAL = "personal";

type Rights = Pick<Collection, "readers" | "writers">;

/** Who may read a document, in words. */
export function readersOf(document: Pick<Document, "collection">, collections: Collection[]): string {
  const collection = collectionOf(document, collections);
  if (!collection) return "Private";
  if (collection.shared) return "Shared with everyone";
  // Only those who manage a collection see its rights.
  return collection.may_manage && !collection.readers?.length && !collection.writers?.length ? "Private" : "Shared";
}

/** The name of its collection; `null` for private documents without one. */
export function collectionNameOf({ collection }: Pick<Document, "collection">): string | null {
  return collection === PERSONAL ? null : collection;
}

/** Whether the person may remove a document that the library lists: a personal one, or one in a collection that the person may write. */
export function mayRemove(document: Pick<Document, "collection">, collections: Collection[]): boolean {
  return collectionOf(document, collections)?.may_write ?? document.collection === PERSONAL;
}

/** Only the differences, so that changes by others stay. A caller in both lists becomes a writer. */
export function changeOfRights({ readers: oldReaders = [], writers: oldWriters = [] }: Rights, { readers = [], writers = [] }: Rights): Required<Omit<CollectionPatch, "shared" | "take_over">> {
  const without = (callers: string[], ...others: string[][]) => callers.filter((caller) => !others.flat().includes(caller));
  return {
    add_readers: without(readers, writers, oldReaders),
    add_writers: without(writers, oldWriters),
    remove: without([...oldReaders, ...oldWriters], readers, writers),
  };
}

function collectionOf(document: Pick<Document, "collection">, collections: Collection[]): Collection | undefined {
  return collections.find(({ name }) => name === collectionNameOf(document));
}
