/** Reports mistakes in lists and indexes. One that a working program may contain only warns. */

interface Platform {
  readonly console: { warn(message: string): void };
}

const filterNames = ['machine', 'prefix', 'state', 'status', 'context'];
const optionNames = [...filterNames, 'limit', 'cursor', 'consistency', 'timeoutMs', 'signal'];
/** What other interfaces call a selection or an order. Ignoring these would give a wrong result. */
const selectionNames = [
  ...'where filter filters query condition key keys tag tags states machines'.split(' '),
  ...'sort sortBy orderBy reverse offset skip'.split(' '),
];

const printed = new Set<string>();
/** Options may come from a request, so their names are unbounded. */
const printedMax = 100;

export function warnOnce(message: string): void {
  if (printed.has(message) || printed.size >= printedMax) return;
  printed.add(message);
  (globalThis as unknown as Platform).console.warn(`raftchart: ${message}`);
}

/** Other unknown options are passed on, because a custom connection may read them. */
export function checkListOptions(method: 'list' | 'count', options: unknown): void {
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`${method} takes an object of options, such as { machine: 'order' }`);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || optionNames.includes(name)) continue;
    const problem = `${method} has no option ${JSON.stringify(name.slice(0, 100))}`;
    const message = `${problem}; its filters are ${filterNames.join(', ')}`;
    if (selectionNames.includes(name)) throw new RangeError(message);
    warnOnce(message);
  }
}
