import { describe, expect, it } from "vitest";
import { duration, moment, percent, plural, rate, size, words } from "./format";

const plain = (text: string) => text.replaceAll("\u00a0", " ");

describe("duration", () => {
  it.each([
    [0, "0 ms"],
    [0.0042, "4.2 µs"],
    [0.84, "840 µs"],
    [1, "1 ms"],
    [12.44, "12.4 ms"],
    [999.7, "1 s"],
    [3210, "3.2 s"],
    [250_000, "4 min 10 s"],
    [7_200_000, "2 h"],
    [183_600_000, "2 d 3 h"],
    [null, "–"],
  ])("%s ms is %s", (ms, text) => expect(plain(duration(ms))).toBe(text));
});

it("says sizes in the largest unit", () => {
  expect([0, 999, 12_400, 3_200_000].map((bytes) => plain(size(bytes)))).toEqual(["0 B", "999 B", "12.4 kB", "3.2 MB"]);
});

it("shows the year of a time only if it is another, or is asked for", () => {
  const year = new Date().getFullYear();
  const evening = (year: number) => new Date(year, 10, 22, 21, 5, 8).getTime();
  expect(moment(evening(year))).toMatch(/22.*21.05.08/);
  expect(moment(evening(year))).not.toContain(`${year}`);
  expect(moment(evening(year), { hasYear: true })).toContain(`${year}`);
  expect(moment(evening(year - 1))).toContain(`${year - 1}`);
  expect([moment("not a time"), moment(null, { absent: "never" })]).toEqual(["–", "never"]);
});

it("percent shows 100 only when it is whole", () => {
  expect(plain(percent(1))).toBe("100 %");
  expect(plain(percent(0.99999))).toBe("99.9 %");
  expect(plain(percent(0.5))).toBe("50 %");
  expect(plain(percent(0.0312))).toBe("3.1 %");
  expect(plain(percent(0))).toBe("0 %");
});

it("counts in words", () => {
  expect(plural(1, "child", "children")).toBe("1 child");
  expect(plural(7, "child", "children")).toBe("7 children");
  expect(rate(0.04)).toBe("< 0.1");
  expect(rate(12)).toBe("12");
  expect(words("PostMortem")).toBe("post mortem");
  expect(words("rest_for_one")).toBe("rest for one");
});
