/** Reports mistakes in lists and indexes. One that a working program may contain only warns. */

interface Platform {
  readonly console: { warn(message: string): void };
}

const filterNames = ['machine', 'prefix', 'state', 'status', 'context'];
const optionNames = [...filterNames, 'limit', 'cursor', 'consistency', 'timeoutMs', 'signal'];

const printed = new Set<string>();
/** Options may come from a request, so their names are unbounded. */
const printedMax = 100;

export function warnOnce(message: string): void {
  if (printed.has(message) || printed.size >= printedMax) return;
  printed.add(message);
  (globalThis as unknown as Platform).console.warn(`raftchart: ${message}`);
}

/** An unknown option only warns, because the caller or a custom connection may read it. */
export function checkListOptions(method: 'list' | 'count', options: unknown): void {
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`${method} takes an object of options, such as { machine: 'order' }`);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || optionNames.includes(name)) continue;
    const problem = `${method} has no option ${JSON.stringify(name.slice(0, 100))}`;
    warnOnce(`${problem}, and ignores it; its filters are ${filterNames.join(', ')}`);
  }
}
