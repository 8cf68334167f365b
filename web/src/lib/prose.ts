// Code blocks and tables of Markdown, as the styles of `.prose` expect them.
import type { MarkdownIt } from "markdown-it";

export function codeAndTables(markdown: MarkdownIt, highlight: (code: string, language: string) => string | null): void {
  const rules = markdown.renderer.rules;
  const codeBlock = (code: string, language = ""): string => {
    const html = (language && highlight(code, language.toLowerCase())) || markdown.utils.escapeHtml(code);
    return `<div class="code-block" dir="ltr"><pre tabindex="0"><code>${html}</code></pre><button type="button" class="btn btn-small code-copy" data-copy>Copy</button></div>`;
  };
  rules.fence = (tokens, index) => codeBlock(tokens[index]?.content ?? "", tokens[index]?.info.trim().split(/\s/)[0]);
  rules.code_block = (tokens, index) => codeBlock(tokens[index]?.content ?? "");
  rules.table_open = () => '<div class="table-scroll" dir="auto" tabindex="0" role="group" aria-label="Table"><table>';
  rules.table_close = () => "</table></div>";
}
