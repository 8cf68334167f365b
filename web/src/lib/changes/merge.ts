// The three-way merge of what a form loaded, what the person made of it, and the present object. Pure.

export type FieldPath = readonly string[];
/** A field that both sides have changed differently. `undefined` is an absent value. */
export type Conflict = { path: FieldPath; mine: unknown; theirs: unknown };
export type Side = "mine" | "theirs";

export type MergeRules = {
  /** Lists and maps whose elements make sense only together, such as the words of a command. */
  isWhole?: (path: FieldPath) => boolean;
  /** Whether an absent or empty list means "all". Two restrictions must then never add up to none. */
  emptyMeansAll?: boolean;
  /** Identifies an element of a list of objects. */
  keyOf?: (element: never) => string;
};

type Fields = Record<string, unknown>;

const isMap = (value: unknown): value is Fields => typeof value === "object" && value !== null && !Array.isArray(value);
const keysOf = (...maps: Fields[]) => [...new Set(maps.flatMap(Object.keys))];
/** A variable or tool can be named `constructor`. */
const own = (map: Fields, key: string) => (Object.hasOwn(map, key) ? map[key] : undefined);

/** Whether two JSON values are equal. */
export function isSame(one: unknown, other: unknown): boolean {
  if (Array.isArray(one) && Array.isArray(other)) return one.length === other.length && one.every((element, index) => isSame(element, other[index]));
  if (isMap(one) && isMap(other)) return keysOf(one, other).every((key) => isSame(own(one, key), own(other, key)));
  return one === other;
}

/** The fields of `wanted` that differ from `present`. */
export function changedFields<F extends object>(present: F, wanted: F): Partial<F> {
  return Object.fromEntries(Object.entries(wanted).filter(([key, value]) => !isSame(value, own(present as Fields, key)))) as Partial<F>;
}

/** Applies the differences between `loaded` and `edited` to `present`. In a conflict, `winner` decides. */
export function merge<F>(loaded: F, edited: F, present: F, rules: MergeRules = {}, winner: Side = "mine"): { merged: F; conflicts: Conflict[] } {
  const conflicts: Conflict[] = [];

  function mergeValue(base: unknown, mine: unknown, theirs: unknown, path: FieldPath): unknown {
    if (isSame(mine, base)) return theirs;
    if (isSame(theirs, base) || isSame(theirs, mine)) return mine;
    if (!rules.isWhole?.(path)) {
      if (isMap(mine) && isMap(theirs) && (isMap(base) || base === undefined)) {
        const entries = keysOf(theirs, mine).map((key) => [key, mergeValue(own(base ?? {}, key), own(mine, key), own(theirs, key), [...path, key])]);
        return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
      }
      if (Array.isArray(mine) && Array.isArray(theirs) && (Array.isArray(base) || (base === undefined && !rules.emptyMeansAll))) {
        const list = mergeList(base ?? [], mine, theirs, path);
        if (list.length > 0 || !rules.emptyMeansAll) return list;
      }
    }
    conflicts.push({ path, mine, theirs });
    return winner === "mine" ? mine : theirs;
  }

  function mergeList(base: unknown[], mine: unknown[], theirs: unknown[], path: FieldPath): unknown[] {
    const byKey = (list: unknown[]) => new Map(list.map((element) => [isMap(element) && rules.keyOf ? rules.keyOf(element as never) : JSON.stringify(element), element]));
    const [before, my, their] = [byKey(base), byKey(mine), byKey(theirs)];
    const isReordered = !isSame([...before.keys()].filter((key) => my.has(key)), [...my.keys()].filter((key) => before.has(key)));
    const order = new Set(isReordered ? [...my.keys(), ...their.keys()] : [...their.keys(), ...my.keys()]);
    return [...order].map((key) => mergeValue(before.get(key), my.get(key), their.get(key), [...path, key])).filter((element) => element !== undefined);
  }

  return { merged: mergeValue(loaded, edited, present, []) as F, conflicts };
}
