/** Formats log records as text or JSON lines, and limits the rate of repeated messages. */
import type { Cancel, Clock } from '../../../../actors/time/clock.js';

export const logLevels = ['info', 'warn', 'error'] as const;
export type LogLevel = (typeof logLevels)[number];

/** The log formats. `plain` is `text` without time and level, for loggers that add their own. */
export const logFormats = ['text', 'json', 'plain'] as const;
export type LogFormat = (typeof logFormats)[number];

export interface LogRecord {
  readonly level: LogLevel;
  readonly server: string;
  readonly group: string;
  /** Whether the message concerns all groups of the process. `group` is then its first group. */
  readonly isProcessWide?: boolean | undefined;
  /** The peer or component that the message concerns. Absent if it concerns the server itself. */
  readonly about?: string | undefined;
  readonly message: string;
  /** Whether the message reports a state. If so, the rate limiter also compares its numbers. */
  readonly isState?: boolean | undefined;
}

export interface LoggerOptions {
  /** The format of the log lines. Default: `text`. */
  readonly format?: LogFormat | undefined;
  /** The least severe level that is written. Default: `info`. */
  readonly level?: LogLevel | undefined;
  readonly clock: Pick<Clock, 'schedule'>;
  /** Returns the current time in the format of RFC 3339. */
  readonly time: () => string;
  /** Receives each line, without a line end. */
  readonly write: (line: string, record: LogRecord) => void;
  /** Returns the text that names a record's origin. Default: `server s1 of cluster main`. */
  readonly sourceOf?: ((record: LogRecord) => string) | undefined;
}

/** In each interval, this many similar messages are written, and then one summary. */
export const burstMax = 5;
export const repeatIntervalMs = 10_000;
/** The most kinds of message tracked per interval. Further kinds are rate-limited together. */
const kindsMax = 200;

interface Repetition {
  count: number;
  latest: LogRecord;
}

/** A rate-limited log. Messages count as similar if only numbers or IPv4 addresses differ. */
export class Logger {
  readonly #options: LoggerOptions;
  readonly #repetitions = new Map<string, Repetition>();
  #cancelFlush: Cancel | undefined;

  /** Throws a RangeError for an unknown format or level. */
  constructor(options: LoggerOptions) {
    const { format = 'text', level = 'info' } = options;
    if (!logFormats.includes(format))
      throw new RangeError(`format: ${format} is not one of ${logFormats.join(', ')}`);
    if (!logLevels.includes(level))
      throw new RangeError(`level: ${level} is not one of ${logLevels.join(', ')}`);
    this.#options = options;
  }

  log(record: LogRecord): void {
    const { level = 'info', clock } = this.#options;
    if (logLevels.indexOf(record.level) < logLevels.indexOf(level)) return;
    const kind = this.#kindOf(record);
    const count = (this.#repetitions.get(kind)?.count ?? 0) + 1;
    this.#repetitions.set(kind, { count, latest: record });
    this.#cancelFlush ??= clock.schedule(repeatIntervalMs, () => this.flush());
    if (count <= burstMax) this.#write(record, 0);
  }

  /** Writes the latest suppressed message of each kind, and stops the timer. */
  flush(): void {
    this.#cancelFlush?.();
    this.#cancelFlush = undefined;
    const repetitions = [...this.#repetitions.values()];
    this.#repetitions.clear();
    for (const { count, latest } of repetitions)
      if (count > burstMax) this.#write(latest, count - burstMax - 1);
  }

  #kindOf({ level, server, group, about = '', message, isState }: LogRecord): string {
    const text = `${about} ${message}`;
    const pattern = isState === true ? text : text.replaceAll(/\b\d+/gu, '0');
    const kind = `${server} ${group} ${pattern}`;
    const isTracked = this.#repetitions.size < kindsMax || this.#repetitions.has(kind);
    return isTracked || isState === true ? kind : level;
  }

  #write(record: LogRecord, suppressedCount: number): void {
    const { format = 'text', write, sourceOf = defaultSourceOf } = this.#options;
    const { level, server, group, about, message } = record;
    const time = this.#options.time();
    if (format === 'json') {
      const fields = { time, level, server, group, about, message };
      const all = suppressedCount === 0 ? fields : { ...fields, suppressed: suppressedCount };
      // JSON leaves some characters as they are that terminals and parsers take for a line end.
      return write(escapeControlCharacters(JSON.stringify(all)), record);
    }
    const subject = about === undefined ? '' : `${about}: `;
    const summary =
      suppressedCount === 0 ? '' : ` (and ${suppressedCount} more of this kind before it)`;
    const text = escapeControlCharacters(`${sourceOf(record)}: ${subject}${message}${summary}`);
    write(format === 'plain' ? text : `${time} ${level} ${text}`, record);
  }
}

function defaultSourceOf({ server, group }: LogRecord): string {
  return `server ${server} of cluster ${group}`;
}

/** Escapes control characters, so that text from a client cannot forge a line. */
function escapeControlCharacters(text: string): string {
  return text.replaceAll(/[\p{Cc}\u2028\u2029]/gu, (character) =>
    character === '\n' ? '\\n' : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
