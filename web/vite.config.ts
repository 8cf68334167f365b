import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { svelte } from "@sveltejs/vite-plugin-svelte";
import tailwindcss from "@tailwindcss/vite";
import type { Plugin } from "vite";
import { defineConfig } from "vitest/config";

// `npm run dev` serves the sources and hands the API to a running node; TROUPE_NODE names another one.
const node = process.env.TROUPE_NODE ?? "http://127.0.0.1:7500";

/** Copies the files that pdf.js requests by name, and their licences. Text fonts that a PDF file lacks come from the system. */
function pdfjsData(): Plugin {
  const root = new URL("./node_modules/pdfjs-dist/", import.meta.url);
  const read = (file: string) => readFileSync(new URL(file, root));
  const files = (pattern: RegExp) =>
    ["cmaps", "standard_fonts", "wasm"]
      .flatMap((folder) => readdirSync(new URL(folder, root)).map((name) => `${folder}/${name}`))
      .filter((file) => pattern.test(file))
      .sort();
  return {
    name: "pdfjs-data",
    generateBundle() {
      const { version } = JSON.parse(read("package.json").toString());
      for (const file of files(/\.bcmap$|Foxit(Symbol|Dingbats)|_nowasm_fallback/)) {
        this.emitFile({ type: "asset", fileName: `assets/pdfjs-${version}/${file}`, source: read(file) });
      }
      const licences = files(/LICENSE($|.*(FOXIT|JBIG2|OPENJPEG))/).map((file) => `pdfjs-dist/${file}\n\n${read(file)}`);
      this.emitFile({ type: "asset", fileName: "pdfjs-licenses.txt", source: licences.join("\n") });
    },
  };
}

export default defineConfig({
  base: "./", // the page works below any path of a reverse proxy
  plugins: [svelte(), tailwindcss(), pdfjsData()],
  resolve: { alias: { $lib: fileURLToPath(new URL("./src/lib", import.meta.url)) } },
  build: {
    target: "es2022",
    cssTarget: ["chrome123", "firefox128", "safari17.5"], // light-dark() stays as written
    assetsInlineLimit: 0, // the node's content security policy allows no data: scripts or fonts
    modulePreload: { polyfill: false },
    chunkSizeWarningLimit: 600, // kB: pdf.js, which is loaded on demand
    reportCompressedSize: true,
    license: { fileName: "licenses.md" }, // of what the bundle contains; packages carry the file
  },
  server: { proxy: { "/api": { target: node, ws: true, changeOrigin: false }, "/v1": { target: node, ws: true, changeOrigin: false }, "/mcp": { target: node, changeOrigin: false }, "/manual": { target: node, changeOrigin: false }, "/metrics": { target: node, changeOrigin: false } } },
  test: { include: ["src/**/*.test.ts"], environment: "node", testTimeout: 60_000 },
});
