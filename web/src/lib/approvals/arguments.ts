// The exact arguments of a call, as a person reads them. Pure.
import { isObject } from "../mcp";
import { visibleText } from "../visible-text";

/** A text that reads like another kind of JSON value. */
const LIKE_SCALAR = /^\s*(-?\d+(\.\d+)?([eE][+-]?\d+)?|true|false|null|".*")\s*$/s;

/** Newer than the type definitions, and not in every browser. */
const { rawJSON } = JSON as { rawJSON?: (text: string) => unknown };

/** Keeps a number as the caller wrote it, such as `9007199254740993` or `1.0`; JavaScript would round it. For `JSON.parse`. */
export function exactNumber(_key: string, value: unknown, context?: { source?: string }): unknown {
  const written = context?.source;
  return typeof value === "number" && written !== undefined && written !== String(value) && rawJSON ? rawJSON(written) : value;
}

/** The same for large integers only, where the other numbers are used for calculations. */
export function exactInteger(key: string, value: unknown, context?: { source?: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? exactNumber(key, value, context) : value;
}

export type ShownArgument = { name: string; text: string; isJson: boolean };

export function argumentsOf(value: unknown): ShownArgument[] {
  if (!isObject(value)) return [{ name: "Arguments", ...shown(value) }];
  return Object.entries(value).map(([name, argument]) => ({ name: visibleText(name), ...shown(argument) }));
}

/** Texts stand as they are, except those that could be taken for a number, `true`, `null` or nothing. */
function shown(value: unknown): Omit<ShownArgument, "name"> {
  const isText = typeof value === "string" && value.trim() !== "" && !LIKE_SCALAR.test(value);
  const text = isText ? value : (JSON.stringify(value, null, 2) ?? "null");
  return { text: visibleText(text), isJson: !isText };
}
