/**
 * The values of CONFIG GET and CONFIG SET. They are local to this front end, are not persisted, and
 * have no effect: tools only expect to read back what they set.
 */
import { globMatch } from './globMatch.js';

/** Maximum number of settings that clients may add to the built-in ones. */
const rememberedMax = 1000;
/** Maximum length of a name or value, in characters. */
const textMax = 4096;

export class Settings {
  readonly #fixed: ReadonlyMap<string, string>;
  readonly #remembered = new Map<string, string>([
    ['save', ''],
    ['appendonly', 'yes'],
    ['appendfsync', 'always'],
    ['maxmemory', '0'],
    ['maxmemory-policy', 'noeviction'],
    ['timeout', '0'],
    ['databases', '1'],
  ]);
  readonly #roomFor: number;

  /** `fixed` holds the settings that reflect real behaviour. They are read-only. */
  constructor(fixed: Readonly<Record<string, string>>) {
    this.#fixed = new Map(Object.entries(fixed));
    for (const name of this.#fixed.keys()) this.#remembered.delete(name);
    this.#roomFor = this.#remembered.size + rememberedMax;
  }

  /** Returns the settings whose names match any of the patterns. */
  matching(patterns: readonly string[]): [string, string][] {
    const all = [...this.#fixed, ...this.#remembered];
    return all.filter(([name]) => patterns.some((pattern) => globMatch(pattern, name)));
  }

  /** Stores all pairs, or none. On failure, returns the offending name and the reason. */
  set(pairs: readonly (readonly [string, string])[]): { name: string; why: string } | undefined {
    const added = new Set<string>();
    for (const [name, value] of pairs) {
      if (this.#fixed.has(name)) return { name, why: "can't set immutable config" };
      if (name.length > textMax || value.length > textMax) {
        return { name: name.slice(0, 40), why: `longer than ${textMax} characters` };
      }
      if (!this.#remembered.has(name)) added.add(name);
    }
    if (this.#remembered.size + added.size > this.#roomFor) {
      return { name: pairs[0]![0], why: `more than ${rememberedMax} settings` };
    }
    for (const [name, value] of pairs) this.#remembered.set(name, value);
    return undefined;
  }
}
