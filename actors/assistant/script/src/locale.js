// QuickJS has no Intl, and its functions for locales ignore their arguments. These do what they are asked, or throw.
(formatInZone, parseInZone) => {
  const FOR_DATES = 'use formatDate(date, "%Y-%m-%d %H:%M", "Asia/Tokyo"), which takes a strftime format';
  const FOR_NUMBERS = "use toFixed() and replace()";
  const FOR_ORDER = "compare with < and >, after toLowerCase() or Number() if needed";

  globalThis.formatDate = (date, format, timeZone = "UTC") => {
    if (!(date instanceof Date) || Number.isNaN(date.getTime())) throw new TypeError("formatDate() needs a valid Date");
    if (!String(format).includes("%")) throw new RangeError(`the format "${format}" has no field; ${FOR_DATES}`);
    return formatInZone(date.getTime(), format, timeZone);
  };
  globalThis.parseDate = (text, timeZone = "UTC") => new Date(parseInZone(text, timeZone));

  function refuseArguments(type, names, alternative) {
    for (const name of names) {
      const original = type.prototype[name];
      Object.defineProperty(type.prototype, name, {
        writable: true,
        value(locales, options) {
          if (locales === undefined && options === undefined) return original.call(this);
          throw new RangeError(`${name}() supports no locale or options; ${alternative}`);
        },
      });
    }
  }
  refuseArguments(Date, ["toLocaleString", "toLocaleDateString", "toLocaleTimeString"], FOR_DATES);
  refuseArguments(String, ["toLocaleLowerCase", "toLocaleUpperCase"], "use toLowerCase() or toUpperCase()");
  for (const type of [Number, BigInt, Array, Object.getPrototypeOf(Uint8Array)]) {
    refuseArguments(type, ["toLocaleString"], FOR_NUMBERS);
  }

  // In the order of Unicode's root collation, which English uses.
  const CHARACTERS = "\t\n\r _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$0123456789abcdefghijklmnopqrstuvwxyz";
  const ACCENTS = "\u0301\u0300\u0306\u0302\u030c\u030a\u0308\u030b\u0303\u0307\u0327\u0328\u0304";
  const CACHED_KEYS_MAX = 200_000;
  const sortKeys = new Map();

  // Letters decide first, then accents, then case.
  function sortKey(text) {
    if (sortKeys.has(text)) return sortKeys.get(text);
    let letters = "";
    let accents = "";
    let cases = "";
    for (const character of text.normalize("NFD")) {
      const lower = character.toLowerCase();
      const letter = CHARACTERS.indexOf(lower);
      const accent = ACCENTS.indexOf(character);
      if (letter < 0 && accent < 0) throw new RangeError(`localeCompare() cannot order "${character}"; ${FOR_ORDER}`);
      if (letter >= 0) letters += String.fromCharCode(letter + 1);
      accents += String.fromCharCode(accent + 2);
      cases += lower === character ? "0" : "1";
    }
    const key = `${letters}\0${accents}\0${cases}`;
    if (sortKeys.size < CACHED_KEYS_MAX) sortKeys.set(text, key);
    return key;
  }
  String.prototype.localeCompare = function (other, locale = "en", options = undefined) {
    if (!/^en(-[A-Z]{2})?$/.test(locale) || options !== undefined) {
      throw new RangeError(`localeCompare() supports only English, without options; ${FOR_ORDER}`);
    }
    const ownKey = sortKey(String(this));
    const otherKey = sortKey(String(other));
    return Number(ownKey > otherKey) - Number(ownKey < otherKey);
  };
};
