// The library of documents over HTTP.
import { here } from "$lib/address";
import { del, get, path, problemOf, ProblemError, request, withQuery } from "$lib/api";
import type { Collection, Document, FoundPassages, Passage, SimilarPicture } from "$lib/types";

/** File types in the file dialog. The node decides by the content. */
export const ACCEPTED = 
  ".pdf,.docx,.doc,.pptx,.ppt,.xlsx,.xls,.odt,.ods,.odp,.rtf,.txt,.md,.html,.csv,.tsv,.eml,.jpg,.jpeg,.png,.webp,.gif,.bmp,.tif,.tiff";

export async function documents(signal?: AbortSignal): Promise<Document[]> {
  return (await get<{ documents: Document[] }>("/documents", undefined, { signal })).documents;
}

/** The collections that the person may read, except private documents without one. */
export async function collections(signal?: AbortSignal): Promise<Collection[]> {
  return (await get<{ collections: Collection[] }>("/collections", undefined, { signal })).collections;
}

export function document(id: string, signal?: AbortSignal): Promise<Document> {
  return get<Document>(path`/documents/${id}`, undefined, { signal });
}

export function removeDocument(id: string): Promise<void> {
  return del(path`/documents/${id}`);
}

export function searchDocuments(q: string, folder: string, signal?: AbortSignal): Promise<FoundPassages> {
  return get<FoundPassages>("/documents/search", { q, folder, limit: 20 }, { signal });
}

/** A passage and its neighbours. */
export async function passages(id: string, around: number | null, signal?: AbortSignal): Promise<Passage[]> {
  return (await get<{ passages: Passage[] }>(path`/documents/${id}/passages`, { around }, { signal })).passages;
}

/** Similar pictures; an empty list for other documents. */
export async function similarPictures(id: string, signal?: AbortSignal): Promise<SimilarPicture[]> {
  return (await get<{ pictures: SimilarPicture[] }>(path`/documents/${id}/similar`, undefined, { signal })).pictures;
}

/** Whether browsers can display the document as a picture. */
export function isShown({ media_type }: Pick<Document, "media_type">): boolean {
  return /^image\/(png|jpeg|webp|gif|bmp)$/.test(media_type);
}

/** The URL of the original file. */
export function fileUrl(id: string): string {
  return here(`/api/v1${path`/documents/${id}/file`}`);
}

export async function fileBytes(id: string, signal?: AbortSignal): Promise<ArrayBuffer> {
  return (await request("GET", path`/api/v1/documents/${id}/file`, undefined, { signal, headers: { accept: "*/*" } })).arrayBuffer();
}

/** Where a file goes, and what it does about a document of its name. */
export type UploadOptions = { collection?: string; replace?: true; attachment?: true };

/** Uploads a file. `onprogress` receives the progress, 0 to 1, which `fetch` does not report. */
export async function upload(file: File, onprogress: (share: number) => void, signal: AbortSignal, options: UploadOptions): Promise<Document> {
  await get("/documents/check", { name: file.name, size_bytes: file.size }, { signal });
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open("POST", withQuery(here("/api/v1/documents"), { name: file.name, ...options }));
    request.setRequestHeader("accept", "application/json");
    request.setRequestHeader("content-type", file.type || "application/octet-stream");
    request.upload.onprogress = ({ loaded, total }) => onprogress(total ? loaded / total : 0);
    request.onload = () => {
      if (request.status < 300) return resolve(JSON.parse(request.responseText) as Document);
      problemOf(new Response(request.responseText, { status: request.status, statusText: request.statusText })).then(reject);
    };
    request.onerror = () => reject(new ProblemError(0, "The connection to Troupe was lost. Try again."));
    request.onabort = () => reject(new DOMException("given up", "AbortError"));
    signal.addEventListener("abort", () => request.abort());
    request.send(file);
  });
}
