// Reads the manual from the node, which serves docs/ at /manual/.
import { request } from "../api";
import { CONTENTS } from "./addresses";
import { type Chapter, chaptersOf, sectionsOf } from "./pages";
import { type Hit, type Page, search } from "./search";

export async function readPage(page: string): Promise<string> {
  return (await request("GET", `/manual/${page}.md`, undefined)).text();
}

export async function readChapters(): Promise<Chapter[]> {
  return chaptersOf(await readPage(CONTENTS));
}

async function readAll(): Promise<Page[]> {
  const listed = (await readChapters()).flatMap(({ pages }) => pages);
  return Promise.all(listed.map(async (entry) => ({ ...entry, sections: sectionsOf(await readPage(entry.page)) })));
}

let all: Promise<Page[]> | null = null;

/** The first search reads all pages; after a failure, the next search reads them again. */
export async function searchManual(typed: string): Promise<Hit[]> {
  try {
    all ??= readAll();
    return search(await all, typed);
  } catch (error) {
    all = null;
    throw error;
  }
}
