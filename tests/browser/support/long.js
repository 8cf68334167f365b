// Tests that only `make test-long` runs. No other test may build on them.
import { test } from "node:test";

export const WITH_LONG_TESTS = process.env.TROUPE_LONG === "1";

export const longTest = WITH_LONG_TESTS ? test : () => {};
