/** Transition coverage of model-based tests. A "line" is one transition of the chart. */

export interface Coverage {
  /**
   * The number of paths (or random runs) tested. `events` is the total number of events in them.
   */
  readonly paths: number;
  readonly events: number;
  /**
   * The number of distinct states. States are compared by the `abstract` option if it is given, and
   * otherwise as JSON.
   */
  readonly states: number;
  /** Whether the exploration was complete. False if there are more states than `limit`. */
  readonly isWhole: boolean;
  /** How often each transition was taken, by name. */
  readonly lines: Readonly<Record<string, number>>;
  /** Names of the transitions that were never taken. */
  readonly untaken: readonly string[];
}

export class CoverageCounter {
  readonly #transitionCounts: Map<string, number>;
  #paths = 0;
  #events = 0;

  /** `transitionNames` lists every transition of the chart. */
  constructor(transitionNames: readonly string[]) {
    this.#transitionCounts = new Map(transitionNames.map((name) => [name, 0]));
  }

  /** Counts a path, given the transitions that each step took. `path[0]` is the initial state. */
  add(path: readonly { readonly lines: readonly string[] }[]): void {
    this.#paths++;
    this.#events += path.length - 1;
    for (const { lines } of path) {
      for (const name of lines)
        this.#transitionCounts.set(name, this.#transitionCounts.get(name)! + 1);
    }
  }

  result(states: number, isWhole: boolean): Coverage {
    return {
      paths: this.#paths,
      events: this.#events,
      states,
      isWhole,
      lines: Object.fromEntries(this.#transitionCounts),
      untaken: [...this.#transitionCounts].filter(([, times]) => times === 0).map(([name]) => name),
    };
  }
}

/** Formats coverage: a summary line, then one line for each transition that was never taken. */
export function coverageText({ paths, events, states, isWhole, lines, untaken }: Coverage): string {
  const total = Object.keys(lines).length;
  const taken = `${total - untaken.length} of ${total} lines taken`;
  const truncationNote = isWhole ? '' : ', and there are more';
  const summary = `${taken} in ${paths} paths, ${events} events, ${states} states${truncationNote}`;
  return [summary, ...untaken.map((name) => `- never taken: ${name}`)].join('\n');
}
