/** Refuses unknown options, since a misspelled option would otherwise be ignored in silence. */
import { nearestName } from './nearestName.js';

type NameOf<T> = T extends unknown ? keyof T & string : never;

/** A table with every option of `T`, so that the compiler notices a missing one. */
export type KnownOptions<T> = Readonly<Record<NameOf<T>, true>>;

/** Options may come from a request, so their names are unbounded. */
const nameLengthMax = 100;
/** Names that share this many first letters count as similar, like `retries` and `retry`. */
const stemLength = 4;

/**
 * Throws a RangeError for an option that is not a key of `known`, unless its value is undefined.
 * It allocates nothing for correct options.
 */
export function assertKnownOptions(subject: string, options: unknown, known: object): void {
  if (typeof options === 'string') throw new RangeError(`${subject} takes an object of options`);
  if (typeof options !== 'object') return;
  for (const name in options) {
    // An AbortController can serve as options, although it inherits `abort`.
    if (Object.hasOwn(known, name) || !Object.hasOwn(options, name)) continue;
    if (Reflect.get(options, name) !== undefined)
      throw unknownOptionError(subject, name, Object.keys(known));
  }
}

/** Returns the error for an unknown option. It names the nearest of `names`, or else all. */
export function unknownOptionError(
  subject: string,
  unknownName: string,
  names: readonly string[],
): RangeError {
  const name = unknownName.slice(0, nameLengthMax);
  const stem = name.slice(0, stemLength);
  const nearest = nearestName(name, names) ?? names.find((other) => other.startsWith(stem));
  const advice =
    nearest === undefined ? `its options are ${names.join(', ')}` : `did you mean ${nearest}?`;
  return new RangeError(`${subject} has no option ${JSON.stringify(name)}; ${advice}`);
}

/** Returns `known` with further options that only the library sets. No error suggests them. */
export function withInternalOptions<Known extends object>(known: Known, internal: object): Known {
  const table = { ...known };
  for (const name in internal) Object.defineProperty(table, name, { value: true });
  return table;
}

/** Returns the part of `options` that `known` lists, for a function that passes options on. */
export function pickOptions<T extends object, Known extends object>(
  options: T,
  known: Known,
): Pick<T, keyof T & keyof Known> {
  const picked: Partial<T> = {};
  for (const name in options) if (Object.hasOwn(known, name)) picked[name] = options[name];
  return picked as Pick<T, keyof T & keyof Known>;
}
