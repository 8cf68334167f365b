// Gives a script its functions, and returns the steps with which engine.rs drives it. The messages are those of messages.rs.
(sendLine, seed, now) => {
  const HELP =
    'A script has no files, network, modules or timers. It has call(), result(), file() and print(); ' +
    'instead of Intl, formatDate(date, strftimeFormat, timeZone) and parseDate(text, timeZone); ' +
    'to wait, use call("troupe__wait", {seconds})';
  const { parse, stringify, rawJSON } = JSON;
  const send = (message) => sendLine(stringify(message, wellFormed));
  const wellFormed = (_, value) => (typeof value === "string" ? value.toWellFormed() : value);

  // Integers that a number cannot hold are BigInts, and become the same digits again.
  const exact = (_, value, { source }) =>
    typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value;
  const parseExactly = (text, reviver) => parse(text, reviver ?? (/\d{16}/.test(text) ? exact : undefined));
  JSON.parse = parseExactly;
  Object.defineProperty(BigInt.prototype, "toJSON", {
    writable: true,
    value() {
      return rawJSON(String(this));
    },
  });

  // Mulberry32.
  Math.random = () => {
    seed = (seed + 0x6d2b79f5) | 0;
    let bits = Math.imul(seed ^ (seed >>> 15), seed | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return ((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32;
  };
  Date.now = () => now;
  globalThis.Date = Date.prototype.constructor = new Proxy(Date, {
    construct: (date, given, target) => Reflect.construct(date, given.length ? given : [now], target),
    apply: (date) => new date(now).toString(),
  });
  globalThis.performance = { now: () => 0, timeOrigin: now };

  // JSON would show these values as {} or null.
  function plain(_, value) {
    if (value instanceof Map) return Object.fromEntries(value);
    if (value instanceof Set) return [...value];
    if (value instanceof Promise) throw new TypeError("a value is still a promise; await it");
    const isLost = value instanceof Error || (typeof value === "number" && !Number.isFinite(value));
    return isLost ? String(value) : value;
  }
  function shown(value) {
    return typeof value === "object" && !(value instanceof Error) ? stringify(value, plain) : String(value);
  }
  // A tool must get the very number that the script means.
  function argument(key, value) {
    const given = this[key];
    if (typeof given === "number" && !(Math.abs(given) <= Number.MAX_SAFE_INTEGER)) {
      throw new RangeError(`the argument "${key}" is ${given}, which is no exact number; use a BigInt or a string`);
    }
    if (typeof given === "bigint" && (given < -(2n ** 63n) || given >= 2n ** 64n)) {
      throw new RangeError(`the argument "${key}" has more than 64 bits; use a string`);
    }
    return wellFormed(key, plain(key, value));
  }

  let pending = [];
  function want(name, wanted) {
    if (typeof name !== "string") throw new TypeError("the name of a tool or result must be a string");
    // Created here, so that it has the line of the call.
    const error = new Error();
    const text = stringify(wanted, argument);
    return new Promise((resolve, reject) => pending.push({ name, text, error, resolve, reject }));
  }
  globalThis.call = (name, given = {}) => {
    if (typeof given !== "object" || given === null || Array.isArray(given)) {
      throw new TypeError("the arguments of a call must be an object");
    }
    return want(name, { call: { name, arguments: given } });
  };
  globalThis.result = (name) => want(name, { result: name });
  globalThis.file = (name, content, options) => {
    if (typeof name !== "string" || !/^[^/\\\p{Cc}]{1,100}$/u.test(name)) {
      throw new TypeError("the name of a file must have 1 to 100 characters, and no folder");
    }
    if (typeof content !== "string") throw new TypeError("the content of a file must be a string");
    send({ file: { name, content, is_base64: Boolean(options?.base64) } });
  };
  const print = (...values) => send({ print: values.map(shown).join(" ") });
  globalThis.print = print;
  globalThis.console = { log: print, info: print, warn: print, error: print, debug: print };

  const unhandled = new Map();
  Object.defineProperty(globalThis, "__onRejection", {
    value(promise, reason, isHandled) {
      if (isHandled) unhandled.delete(promise);
      else unhandled.set(promise, reason);
    },
  });

  function fail(error, note = "") {
    // QuickJS throws null when it lacks the memory for an error.
    if (error === null || (error instanceof InternalError && error.message.startsWith("out of memory"))) {
      return send("out_of_memory");
    }
    const line = /\bcode:(\d+)/.exec(error?.stack ?? "")?.[1];
    const help = error instanceof ReferenceError || error instanceof SyntaxError ? `. ${HELP}` : "";
    let text = "it threw a value that has no text";
    try {
      text = shown(error);
    } catch {}
    send({ failed: `${line ? `line ${line}: ` : ""}${text}${note}${help}` });
  }

  let end;
  return {
    fail,
    begin(script) {
      const run = async () => {
        const value = await script();
        return value === undefined ? null : shown(value);
      };
      run().then(
        (returned) => (end = { returned }),
        (error) => (end = { error }),
      );
    },
    // The script can only wait. Returns whether it waits for the node.
    pause() {
      if (!end && pending.length > 0) {
        sendLine(`{"wants":[${pending.map(({ text }) => text)}]}`);
        return true;
      }
      const names = [...new Set(pending.map(({ name }) => name))].join(", ");
      const unmade = `${pending.length} pending call(s) were not made: ${names}`;
      if (!end) fail("it waits for a promise that never settles");
      else if ("error" in end) fail(end.error, names && ` (${unmade})`);
      else if (names) fail(`it ended without awaiting all calls; ${unmade}`);
      else if (unhandled.size > 0) fail([...unhandled.values()][0], " (in a promise that was not awaited)");
      else send(end);
      return false;
    },
    resume(line) {
      const [batch, answers] = [pending, parseExactly(line)];
      pending = [];
      batch.forEach(({ name, error, resolve, reject }, index) => {
        if ("Ok" in answers[index]) return resolve(answers[index].Ok);
        error.message = `${name}: ${answers[index].Err}`;
        reject(error);
      });
    },
  };
};
