// Copies texts. Browsers offer the Clipboard API only on HTTPS pages and on localhost; elsewhere, a selected text field is copied.

/** Copies a text. `button` is the pressed button: while a dialog is open, only elements of the dialog can receive the focus. */
export async function copyText(text: string, button: HTMLElement): Promise<void> {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const field = document.createElement("textarea");
  field.value = text;
  field.readOnly = true;
  field.className = "sr-only";
  button.after(field);
  field.focus({ preventScroll: true });
  field.select();
  const isCopied = document.execCommand("copy");
  field.remove();
  button.focus({ preventScroll: true });
  if (!isCopied) throw new Error("the browser refused to copy the text");
}

/** Handles a click in rendered Markdown: the button of a code block copies its code. */
export async function copyCode({ target }: MouseEvent): Promise<void> {
  const button = target instanceof Element ? target.closest<HTMLButtonElement>("button[data-copy]") : null;
  const code = button?.parentElement?.querySelector("code");
  if (!button || !code) return;
  const isCopied = await copyText(code.textContent ?? "", button).then(() => true, () => false);
  button.textContent = isCopied ? "Copied" : "Not copied";
  setTimeout(() => (button.textContent = "Copy"), 1500);
}
