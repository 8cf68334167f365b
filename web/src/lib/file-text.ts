/** The text of a file: UTF-8, or UTF-16 with a byte order mark, as Windows PowerShell writes it. */
export async function textOf(file: Blob, options?: TextDecoderOptions): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const mark = ((bytes[0] ?? 0) << 8) | (bytes[1] ?? 0);
  const encoding = mark === 0xfffe ? "utf-16le" : mark === 0xfeff ? "utf-16be" : "utf-8";
  return new TextDecoder(encoding, options).decode(bytes);
}
