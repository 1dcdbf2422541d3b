/** Warns of mistakes, such as a misspelled option, and prints errors that have no receiver. */
import { nearestName } from '../../machines/basics/nearestName.js';

interface Platform {
  readonly console: { warn(message: string): void; error(message: string): void };
}

/** A table with every option of `T`, so that the compiler notices a missing one. */
export type KnownOptions<T> = Readonly<Record<keyof T, true>>;

const printed = new Set<string>();
/** Options may come from a request, so their names are unbounded. */
const printedMax = 100;
const nameLengthMax = 100;
/** Names that share this many first letters count as similar, like `retries` and `retry`. */
const stemLength = 4;

/** Prints a message once in a process. `getAdvice` runs only then, and continues the message. */
export function warnOnce(message: string, getAdvice: () => string = () => ''): void {
  if (printed.has(message) || printed.size >= printedMax) return;
  printed.add(message);
  (globalThis as unknown as Platform).console.warn(`raftchart: ${message}${getAdvice()}`);
}

/** Prints one line. It may quote users, who must not be able to forge a further line. */
export function printError(message: string): void {
  const line = message.replaceAll(/\p{Cc}/gu, ' ');
  (globalThis as unknown as Platform).console.error(`raftchart: ${line}`);
}

/**
 * Warns of each option that is not a key of `known`. It never throws, because the caller or a
 * custom connection may read such an option. It allocates nothing for correct options.
 */
export function warnOfUnknownOptions(subject: string, options: unknown, known: object): void {
  if (typeof options !== 'object' || options === null) return;
  for (const name in options)
    if (!(name in known) && Reflect.get(options, name) !== undefined)
      warnOfOption(subject, name.slice(0, nameLengthMax), known);
}

function warnOfOption(subject: string, name: string, known: object): void {
  warnOnce(`${subject} has no option ${JSON.stringify(name)}, and ignores it; `, () => {
    const [names, stem] = [Object.keys(known), name.slice(0, stemLength)];
    const nearest = nearestName(name, names) ?? names.find((other) => other.startsWith(stem));
    return nearest === undefined
      ? `its options are ${names.join(', ')}`
      : `did you mean ${nearest}?`;
  });
}
