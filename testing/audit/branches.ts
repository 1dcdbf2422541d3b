/**
 * Enumerates the outcomes of the conditions on unknown values, one combination for each run.
 *
 * Within a run, the tests of one value agree: after `n > 9` has held, so does `n > 5`. Each test
 * compares with a constant, so a few candidates around those constants stand for all values.
 */

type Test = (value: any) => boolean;

/** What a run has decided of one value. */
interface Constraints {
  readonly tests: Test[];
  readonly candidates: unknown[];
}

const runsMax = 256;
const commonCandidates = [undefined, null, false, true, 0, Number.NaN, '', '1', {}];

export class Branches {
  /** The outcome of each condition in this run, and the runs that are left. */
  #choices = new Map<string, boolean>();
  #pending: Map<string, boolean>[] = [];
  readonly #constraints = new Map<object, Constraints>();

  explore(run: () => void): void {
    this.#pending = [new Map()];
    for (const choices of this.#pending) {
      this.#choices = choices;
      this.#constraints.clear();
      run();
    }
  }

  /** Returns the outcome of a condition in this run. A new one holds, and fails in a later run. */
  choose(condition: string): boolean {
    if (!this.#choices.has(condition)) {
      if (this.#pending.length < runsMax)
        this.#pending.push(new Map(this.#choices).set(condition, false));
      this.#choices.set(condition, true);
    }
    return this.#choices.get(condition)!;
  }

  /** Like `choose`, unless earlier tests of `subject` decide. `test` compares with `constant`. */
  decide(subject: object, condition: string, test: Test, constant?: unknown): boolean {
    if (!this.#constraints.has(subject))
      this.#constraints.set(subject, { tests: [], candidates: [...commonCandidates] });
    const { tests, candidates } = this.#constraints.get(subject)!;
    const allows = (value: unknown) => tests.every((it) => it(value));
    const added = candidatesAround(constant);
    const outcomes = new Set([...candidates, ...added].filter(allows).map(test));
    if (outcomes.size === 1) return outcomes.has(true);
    const outcome = this.choose(condition);
    for (const it of added) candidates.push(it);
    tests.push((value) => test(value) === outcome);
    return outcome;
  }

  /** Drops what the run has decided of a value that may have changed. */
  forget(subject: object): void {
    this.#constraints.delete(subject);
  }
}

function candidatesAround(constant: unknown): unknown[] {
  if (typeof constant === 'string') return [constant, `${constant}\0`];
  if (typeof constant === 'bigint') return [constant - 1n, constant, constant + 1n];
  if (typeof constant !== 'number') return [];
  const step = Math.max(Math.abs(constant), 1) * Number.EPSILON;
  return [constant - step, constant, constant + step, String(constant)];
}
