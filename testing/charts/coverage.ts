/** Counts the transitions that a model-based test took. */

export interface Coverage {
  /** The number of paths (or random runs) that were tested. `events` counts the events in them. */
  readonly paths: number;
  readonly events: number;
  /** The number of distinct states, compared by the `abstract` option or else by structure. */
  readonly states: number;
  /**
   * False if the search for states stopped at the `limit` option. `propertyTest` has no such limit
   * and always reports true, so read `untaken` to learn what it missed.
   */
  readonly isWhole: boolean;
  /** How often each transition was taken, by transition name. */
  readonly transitions: Readonly<Record<string, number>>;
  /** An alias of `transitions`. */
  readonly lines: Readonly<Record<string, number>>;
  /** Names of the transitions that were never taken. */
  readonly untaken: readonly string[];
  /** How many pairs of consecutive steps `testPaths` tested, within `pairStepsMax`. */
  readonly pairs?: { readonly taken: number; readonly total: number };
  /** What `stepsMax` left out, if anything: the steps, and the paths by kind. Replaces `pairs`. */
  readonly omitted?: { readonly steps: number; readonly paths: Readonly<Record<string, number>> };
}

export class CoverageCounter {
  readonly #transitionCounts = new Map<string, number>();
  #pathCount = 0;
  #eventCount = 0;

  /** Records one test path, as a list of states with the transitions that led to each. */
  addPath(path: readonly { readonly lines: readonly string[] }[]): void {
    this.#pathCount++;
    this.#eventCount += path.length - 1;
    for (const { lines } of path) {
      for (const name of lines)
        this.#transitionCounts.set(name, (this.#transitionCounts.get(name) ?? 0) + 1);
    }
  }

  /** Returns the coverage so far. `names` lists every transition of the model. */
  result(names: readonly string[], states: number, isWhole: boolean): Coverage {
    const counts = names.map((name) => [name, this.#transitionCounts.get(name) ?? 0] as const);
    const transitions = Object.fromEntries(counts);
    return {
      paths: this.#pathCount,
      events: this.#eventCount,
      states,
      isWhole,
      transitions,
      lines: transitions,
      untaken: counts.filter(([, count]) => count === 0).map(([name]) => name),
    };
  }
}

/** Formats coverage: a summary line, then one line for each thing that was not tested. */
export function coverageText(coverage: Omit<Coverage, 'transitions'>): string {
  const { paths, events, states, isWhole, lines, untaken, pairs, omitted } = coverage;
  const total = Object.keys(lines).length;
  const takenText = `${total - untaken.length} of ${total} transitions taken`;
  const suffix = isWhole ? '' : ', and there are more';
  const summary = `${takenText} in ${paths} paths, ${events} events, ${states} states${suffix}`;
  const kinds = Object.entries(omitted?.paths ?? {}).map(([kind, count]) => `${count} ${kind}`);
  const notes = [
    ...untaken.map((name) => `never taken: ${name}`),
    ...(pairs && pairs.taken < pairs.total ? [`${pairs.taken} of ${pairs.total} pairs taken`] : []),
    ...(omitted ? [`stepsMax left out ${omitted.steps} steps: ${kinds.join(', ')} paths`] : []),
  ];
  return [summary, ...notes.map((note) => `- ${note}`)].join('\n');
}
