/** Prints warnings about stored data, and errors that have no receiver. */

interface Platform {
  readonly console: { warn(message: string): void; error(message: string): void };
}

const printed = new Set<string>();
/** Messages may quote a request, so their number is unbounded. */
const printedMax = 100;

/** Prints a message once in a process. A mistake in a program throws instead. */
export function warnOnce(message: string): void {
  if (printed.has(message) || printed.size >= printedMax) return;
  printed.add(message);
  (globalThis as unknown as Platform).console.warn(`raftchart: ${message}`);
}

/** Prints one line. It may quote users, who must not be able to forge a further line. */
export function printError(message: string): void {
  const line = message.replaceAll(/\p{Cc}/gu, ' ');
  (globalThis as unknown as Platform).console.error(`raftchart: ${line}`);
}
