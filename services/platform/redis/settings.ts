/**
 * The settings for CONFIG GET and CONFIG SET. They are local to this process, and are not
 * persisted. Only `maxmemory`, `busy-reply-threshold` and `slowlog-*` have an effect. Others are
 * stored, because tools expect to read back what they set.
 */
import { parseSize } from '../operations/memory/parseSize.js';
import type { DataMemory } from './commandPort.js';
import { filterByGlobs } from './protocol/globMatch.js';
import type { SlowLog } from './slowLog.js';

/** Maximum number of settings that clients may add to the built-in ones. */
const addedSettingsMax = 1000;
/** Maximum length of a name or value, in characters. */
const textLengthMax = 4096;
/** This setting is rejected, since the client would wait for notifications that never come. */
const notificationSetting = 'notify-keyspace-events';
/** Only `noeviction` is accepted, since the client would rely on a full store to make room. */
const evictionSetting = 'maxmemory-policy';

/** A setting that changes how the process behaves. */
interface LiveSetting {
  get(): number;
  /** Returns the value that `text` stands for, or the reason why it is not allowed. */
  parse(text: string): number | string;
  set(value: number): void;
}

export class ConfigSettings {
  /** How long a script may run before commands get BUSY instead of waiting, in ms. 0: no limit. */
  busyReplyThresholdMs = 5_000;
  readonly #liveSettings = new Map<string, LiveSetting>();
  readonly #readOnlySettings: ReadonlyMap<string, string>;
  readonly #values = new Map<string, string>([
    ['save', ''],
    ['appendonly', 'yes'],
    ['appendfsync', 'always'],
    [evictionSetting, 'noeviction'],
    ['timeout', '0'],
    ['databases', '1'],
    [notificationSetting, ''],
  ]);
  readonly #settingCountMax: number;

  /** `fixed` holds the read-only settings, whose values describe how the server really behaves. */
  constructor(fixed: Readonly<Record<string, string>>, memory?: DataMemory, slowLog?: SlowLog) {
    const threshold: LiveSetting = {
      get: () => this.busyReplyThresholdMs,
      parse: (text) =>
        /^\d{1,15}$/u.test(text) ? Number(text) : 'argument must be a number of milliseconds',
      set: (value) => void (this.busyReplyThresholdMs = value),
    };
    this.#liveSettings.set('busy-reply-threshold', threshold).set('lua-time-limit', threshold);
    this.#readOnlySettings = new Map(
      Object.entries({ ...(!memory && { maxmemory: '0' }), ...fixed }),
    );
    if (memory !== undefined) this.#liveSettings.set('maxmemory', maxMemorySetting(memory));
    if (slowLog !== undefined) {
      this.#liveSettings.set('slowlog-log-slower-than', slowLogSetting(slowLog, 'thresholdUs'));
      this.#liveSettings.set('slowlog-max-len', slowLogSetting(slowLog, 'lengthMax'));
    }
    this.#settingCountMax = this.#values.size + addedSettingsMax;
  }

  /** Returns undefined if the patterns are too expensive. */
  matching(patterns: readonly string[]): [string, string][] | undefined {
    const live = Array.from(this.#liveSettings, ([name, setting]): [string, string] => [
      name,
      String(setting.get()),
    ]);
    const settings = [...this.#readOnlySettings, ...live, ...this.#values];
    return filterByGlobs(settings, ([name]) => name, patterns);
  }

  /** Stores all pairs, or none. On failure, returns the offending name and the reason. */
  set(pairs: readonly (readonly [string, string])[]): { name: string; reason: string } | undefined {
    const newNames = new Set<string>();
    for (const [name, value] of pairs) {
      if (this.#readOnlySettings.has(name)) return { name, reason: "can't set immutable config" };
      if (name === notificationSetting && value !== '')
        return { name, reason: 'this server sends no keyspace notifications' };
      if (name === evictionSetting && value.toLowerCase() !== 'noeviction')
        return { name, reason: 'this server evicts no keys, so the only policy is noeviction' };
      if (name.length > textLengthMax || value.length > textLengthMax) {
        return { name: name.slice(0, 40), reason: `longer than ${textLengthMax} characters` };
      }
      const parsed = this.#liveSettings.get(name)?.parse(value);
      if (typeof parsed === 'string') return { name, reason: parsed };
      if (parsed === undefined && !this.#values.has(name)) newNames.add(name);
    }
    if (this.#values.size + newNames.size > this.#settingCountMax) {
      return { name: pairs[0]![0], reason: `more than ${addedSettingsMax} settings` };
    }
    for (const [name, value] of pairs) {
      const setting = this.#liveSettings.get(name);
      if (setting === undefined) this.#values.set(name, value);
      else setting.set(setting.parse(value) as number);
    }
    return undefined;
  }
}

/** A longer slow log is cut to this length, which bounds its memory. */
const slowLogLengthMax = 10_000;

function slowLogSetting(slowLog: SlowLog, field: 'thresholdUs' | 'lengthMax'): LiveSetting {
  const [min, max] = field === 'lengthMax' ? [0, slowLogLengthMax] : [-1, Infinity];
  return {
    get: () => slowLog[field],
    parse: (text) =>
      /^-?\d{1,19}$/u.test(text) && Number(text) >= min
        ? Math.min(Number(text), max)
        : `argument must be an integer of at least ${min}`,
    set: (value) => void (slowLog[field] = value),
  };
}

/** The limit that the process started with protects it, so a client can only choose a lower one. */
function maxMemorySetting(memory: DataMemory): LiveSetting {
  return {
    get: () => memory.maxBytes,
    parse(text) {
      const bytes = parseSize(text);
      if (!Number.isSafeInteger(bytes)) return 'argument must be a memory value';
      const { startupMaxBytes } = memory;
      if (startupMaxBytes === 0 || bytes <= startupMaxBytes) return bytes;
      return `the most is ${startupMaxBytes}; for more, restart with a higher --maxmemory`;
    },
    set: (bytes) => memory.setMaxBytes(bytes === 0 ? memory.startupMaxBytes : bytes),
  };
}
