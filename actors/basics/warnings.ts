/** Prints warnings about stored data, and errors that have no receiver. */
import { oneLine } from './sanitizeText.js';

type Level = 'warn' | 'error';
type ProcessLog = (line: string, level: Level) => void;

/** A user's module may import another copy of this package than the command that loads it. */
const logKey = Symbol.for('raftchart.processLog');

interface Platform {
  readonly console: Record<Level, (line: string) => void>;
  [logKey]?: ProcessLog | undefined;
}

const platform = globalThis as unknown as Platform;
const lineLengthMax = 4_000;
const framesMax = 3;

const printed = new Set<string>();
/** Messages may quote a request, so their number is unbounded. */
const printedMax = 100;

/** Prints a message once in a process. A mistake in a program throws instead. */
export function warnOnce(message: string): void {
  if (printed.has(message) || printed.size >= printedMax) return;
  printed.add(message);
  print(message, 'warn');
}

export function printError(message: string): void {
  print(message, 'error');
}

/** Prints an error with its cause and the top of its stack, in one line. */
export function printThrown(subject: string, thrown: unknown): void {
  const { stack, cause } = Object(thrown) as Partial<Error>;
  const frames = typeof stack === 'string' ? (stack.match(/(?<=\n +)at .*/gu) ?? []) : [];
  const causes = cause === undefined ? [] : [`caused by ${textOf(cause)}`];
  printError(
    [`${subject}: ${textOf(thrown)}`, ...causes, ...frames.slice(0, framesMax)].join('; '),
  );
}

/** Sends this module's lines to `log`. Without one, they go to the console. */
export function setProcessLog(log: ProcessLog): void {
  platform[logKey] = log;
}

/** A message may quote users, who must not be able to forge a further line. */
function print(message: string, level: Level): void {
  const [line, log] = [oneLine(message.replaceAll('\n', ' '), lineLengthMax), platform[logKey]];
  if (log === undefined) platform.console[level](`raftchart: ${line}`);
  else log(line, level);
}

function textOf(thrown: unknown): string {
  const { name = 'Error', message } = Object(thrown) as Partial<Error>;
  if (typeof message === 'string') return `${name}: ${message}`;
  return Object(thrown) === thrown ? 'an object without a message' : String(thrown);
}
