// Draws a page of a PDF file. Import this module lazily: pdf.js is large. A page is only pixels, so its scripts and links never run.
// The legacy build supports the browsers that the UI supports.
import { getDocument, GlobalWorkerOptions, type PDFPageProxy, Util, VerbosityLevel, version } from "pdfjs-dist/legacy/build/pdf.mjs";
import workerUrl from "pdfjs-dist/legacy/build/pdf.worker.min.mjs?url";
import type { TextContent } from "pdfjs-dist/types/src/display/api";
import { here } from "$lib/address";
import { type Marking, markPassage } from "./marks";

/** A rectangle of SVG, in the units of the page. */
type Box = { x: number; y: number; width: number; height: number; transform: string };
export type DrawnPage = { canvas: HTMLCanvasElement; width: number; height: number; boxes: Box[]; found: Marking["found"] };

/** Sharp on dense screens and after zooming, whatever size the page has. */
const LONGER_SIDE_PX = 2_200;
/** vite.config.ts copies these files. */
const DATA = import.meta.env.DEV ? "/node_modules/pdfjs-dist" : `/assets/pdfjs-${version}`;

GlobalWorkerOptions.workerSrc = workerUrl;

export async function drawPage(data: ArrayBuffer, number: number, passage: string, signal: AbortSignal): Promise<DrawnPage> {
  signal.throwIfAborted();
  const task = getDocument({
    data,
    cMapUrl: here(`${DATA}/cmaps/`),
    standardFontDataUrl: here(`${DATA}/standard_fonts/`),
    wasmUrl: here(`${DATA}/wasm/`),
    useWasm: false, // the content security policy forbids it; scans are decoded in JavaScript
    verbosity: VerbosityLevel.ERRORS,
  });
  signal.addEventListener("abort", () => void task.destroy());
  try {
    const page = await (await task.promise).getPage(number);
    const { width, height } = page.getViewport({ scale: 1 });
    const viewport = page.getViewport({ scale: LONGER_SIDE_PX / Math.max(width, height) });
    const canvas = Object.assign(document.createElement("canvas"), { width: viewport.width, height: viewport.height });
    await page.render({ canvas, viewport }).promise;
    return { canvas, width, height, ...(await boxesOf(passage, page)) };
  } finally {
    void task.destroy();
  }
}

async function boxesOf(passage: string, page: PDFPageProxy): Promise<Pick<DrawnPage, "boxes" | "found">> {
  const items = await itemsOf(page);
  const { marks, found } = markPassage(passage, items);
  // pdf.js knows only the length of a whole item. A similar font gives the positions in it.
  const ruler = document.createElement("canvas").getContext("2d")!;
  const boxes = marks.map(({ item, start, end }) => {
    const { text, x, y, size, length, degrees, isReversed, style } = items[item]!;
    ruler.font = `100px ${style?.fontFamily ?? "sans-serif"}`;
    const at = (index: number) => (length * ruler.measureText(text.slice(0, index)).width) / (ruler.measureText(text).width || 1);
    return {
      x: (isReversed ? length - at(end) : at(start)) - size * 0.15,
      y: size * (style?.vertical ? -0.6 : -0.9),
      width: at(end) - at(start) + size * 0.3,
      height: size * 1.2,
      transform: `translate(${x} ${y}) rotate(${degrees})`,
    };
  });
  return { boxes, found };
}

/** The text items, where the page shows them after its rotation. */
async function itemsOf(page: PDFPageProxy) {
  const content: Pick<TextContent, "items" | "styles"> = { items: [], styles: {} };
  // `getTextContent` iterates over the stream, which Safari cannot do.
  const reader = page.streamTextContent().getReader();
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    content.items.push(...chunk.value.items);
    Object.assign(content.styles, chunk.value.styles);
  }
  const { transform } = page.getViewport({ scale: 1 });
  return content.items.filter((item) => "str" in item).map((item) => {
    const [a, b, c, d, x, y] = Util.transform(transform, item.transform);
    const style = content.styles[item.fontName];
    const length = (style?.vertical ? item.height : item.width) * page.userUnit;
    const degrees = (Math.atan2(b, a) * 180) / Math.PI + (style?.vertical ? 90 : 0);
    return { text: item.str, x, y, size: Math.hypot(c, d), length, degrees, isReversed: item.dir === "rtl", style };
  });
}
