/**
 * Stores the settings for CONFIG GET and CONFIG SET. They are local to this front end, are not
 * persisted, and have no effect. They exist because tools expect to read back what they set.
 */
import { filterByGlobs } from '../protocol/globMatch.js';

/** Maximum number of settings that clients may add to the built-in ones. */
const addedSettingsMax = 1000;
/** Maximum length of a name or value, in characters. */
const textLengthMax = 4096;
/** This setting is rejected, since the client would wait for notifications that never come. */
const notificationSetting = 'notify-keyspace-events';

export class ConfigSettings {
  readonly #readOnlySettings: ReadonlyMap<string, string>;
  readonly #values = new Map<string, string>([
    ['save', ''],
    ['appendonly', 'yes'],
    ['appendfsync', 'always'],
    ['maxmemory', '0'],
    ['maxmemory-policy', 'noeviction'],
    ['timeout', '0'],
    ['databases', '1'],
    [notificationSetting, ''],
  ]);
  readonly #settingCountMax: number;

  /** `fixed` holds the read-only settings, whose values describe how the server really behaves. */
  constructor(fixed: Readonly<Record<string, string>>) {
    this.#readOnlySettings = new Map(Object.entries(fixed));
    for (const name of this.#readOnlySettings.keys()) this.#values.delete(name);
    this.#settingCountMax = this.#values.size + addedSettingsMax;
  }

  /** Returns undefined if the patterns are too expensive. */
  matching(patterns: readonly string[]): [string, string][] | undefined {
    const settings = [...this.#readOnlySettings, ...this.#values];
    return filterByGlobs(settings, ([name]) => name, patterns);
  }

  /** Stores all pairs, or none. On failure, returns the offending name and the reason. */
  set(pairs: readonly (readonly [string, string])[]): { name: string; reason: string } | undefined {
    const newNames = new Set<string>();
    for (const [name, value] of pairs) {
      if (this.#readOnlySettings.has(name)) return { name, reason: "can't set immutable config" };
      if (name === notificationSetting && value !== '')
        return { name, reason: 'this server sends no keyspace notifications' };
      if (name.length > textLengthMax || value.length > textLengthMax) {
        return { name: name.slice(0, 40), reason: `longer than ${textLengthMax} characters` };
      }
      if (!this.#values.has(name)) newNames.add(name);
    }
    if (this.#values.size + newNames.size > this.#settingCountMax) {
      return { name: pairs[0]![0], reason: `more than ${addedSettingsMax} settings` };
    }
    for (const [name, value] of pairs) this.#values.set(name, value);
    return undefined;
  }
}
