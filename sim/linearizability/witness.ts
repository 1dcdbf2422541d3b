/**
 * Checks a history against a witness: the order in which the logs changed the state.
 *
 * A simulation sees every change as it is first applied. Each change is given to an operation that
 * makes exactly this change in the model. An operation that changes nothing goes to the first state
 * within its interval that explains its result. That takes one pass, unless several operations can
 * make the same change and the first choice turns out to be wrong.
 *
 * The witness only proposes an order, and `firstInvalidStep` verifies that order against real time
 * and the model. So a wrong witness can leave a history undecided, but cannot make it pass.
 */
import { type Model, stepCompleted } from './model.js';
import { isDone, type Operation } from './operation.js';

/** What happened to one part of the state, such as a key's new value. */
export interface Change {
  readonly part: string;
  readonly label: string;
}

/** Changes that took effect at one moment. Those of one part are in the order of its log. */
export interface Commit {
  readonly atMs: number;
  readonly changes: readonly Change[];
}

export interface Witness<S, I> {
  /** The commits of all logs, in the order in which they were first applied. */
  readonly commits: readonly Commit[];
  /** Returns the parts that an operation reads or writes. */
  partsOf(input: I): readonly string[];
  /** Returns the changes that an operation has made to the model, labelled as in `commits`. */
  changesOf(input: I, before: S, after: S): readonly Change[];
  /** Maps operations to others that must precede them. All are indexes in the history. */
  readonly predecessors?: ReadonlyMap<number, readonly number[]>;
}

export interface WitnessResult {
  /** Indexes in the history. The order is complete unless `stuckAt` is set. */
  readonly order: readonly number[];
  /** The first completed operation that has no place in the order of the logs. */
  readonly stuckAt?: number;
}

/** The most passes over one history. */
const passesMax = 200;

/**
 * Returns the order that the witness proposes, or the start of one that explains the most commits.
 * The search is best-first: each pass changes one guess of the pass that has come furthest. Guesses
 * about the parts at which a pass got stuck come before all other guesses of any pass.
 */
export function orderByWitness<S, I, O>(
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
  witness: Witness<S, I>,
): WitnessResult {
  let guesses: Guesses | undefined = { choices: new Map(), earliestCommits: new Map() };
  const failures: ({ result: WitnessResult; progress: number } & Revisions)[] = [];
  for (let count = 1; count <= passesMax && guesses !== undefined; count++) {
    const pass: Pass<S, I, O> = new Pass(history, model, witness, guesses);
    const result = pass.run();
    if (result.stuckAt === undefined) return result;
    failures.push({ result, progress: pass.progress, ...pass.revisions(result.stuckAt) });
    failures.sort((a, b) => b.progress - a.progress);
    guesses = pass.correction;
    for (const { related } of failures) guesses ??= related.shift()?.guesses();
    for (const { unrelated } of failures) guesses ??= unrelated.shift()?.guesses();
  }
  return failures[0]!.result;
}

/**
 * Verifies an order: each operation is in it at most once and within its interval, every completed
 * one is in it, and the model gives their results. Returns the index of the first that fails.
 */
export function firstInvalidStep<S, I, O>(
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
  order: readonly number[],
): number | undefined {
  const remaining = new Set(history.keys());
  let [state, nowMs] = [model.initial, Number.NEGATIVE_INFINITY];
  for (const index of order) {
    const operation = history[index]!;
    nowMs = Math.max(nowMs, operation.called);
    const mayRun = remaining.delete(index) && operation.outcome !== 'notDone';
    const next = mayRun && nowMs <= deadlineOf(operation) && stepOf(model, state, operation);
    if (next === false) return index;
    state = next;
  }
  return [...remaining].find((index) => isDone(history[index]!));
}

function deadlineOf(operation: Operation): number {
  return isDone(operation) ? operation.returned! : Number.POSITIVE_INFINITY;
}

function stepOf<S, I, O>(model: Model<S, I, O>, state: S, operation: Operation<I, O>): S | false {
  return isDone(operation)
    ? stepCompleted(model, state, operation)
    : model.step(state, operation.input, undefined);
}

/** The decisions in which a pass departs from the defaults. */
interface Guesses {
  /** For a change that several operations can make, the number of the one to take. Default 0. */
  readonly choices: ReadonlyMap<Change, number>;
  /** For an operation that changes nothing if it runs too early, the commit that it waits for. */
  readonly earliestCommits: ReadonlyMap<number, number>;
}

/** Another operation that could have made a change of `part`, as the guesses that choose it. */
interface Alternative {
  readonly part: string;
  readonly guesses: () => Guesses;
}

/** The alternatives of a failed pass, by whether they concern a part that it could not explain. */
interface Revisions {
  readonly related: Alternative[];
  readonly unrelated: Alternative[];
}

interface Candidate<S> {
  readonly index: number;
  readonly state: S;
  readonly changes: readonly Change[];
}

class Pass<S, I, O> {
  /** The guesses for the next pass, if this one has ended at an operation that ran too early. */
  correction: Guesses | undefined;
  readonly #history: readonly Operation<I, O>[];
  readonly #model: Model<S, I, O>;
  readonly #witness: Witness<S, I>;
  readonly #guesses: Guesses;
  readonly #order = new Set<number>();
  /** The operations that have not been called yet, the next one last. */
  readonly #uncalled: number[];
  /** The operations that have been called, and are not in the order yet. */
  readonly #pending = new Set<number>();
  /** The operations in the order that have changed nothing, but might have done so later. */
  readonly #ineffective: number[] = [];
  readonly #alternatives: Alternative[] = [];
  /** For each part, the number of the last commit that changes it. */
  readonly #lastCommits = new Map<string, number>();
  readonly #unexplainedParts = new Set<string>();
  #state: S;
  #commitNumber = -1;

  constructor(
    history: readonly Operation<I, O>[],
    model: Model<S, I, O>,
    witness: Witness<S, I>,
    guesses: Guesses,
  ) {
    this.#history = history;
    this.#model = model;
    this.#witness = witness;
    this.#guesses = guesses;
    this.#state = model.initial;
    this.#uncalled = [...history.keys()]
      .filter((index) => history[index]!.outcome !== 'notDone')
      .sort((a, b) => history[b]!.called - history[a]!.called || b - a);
    for (const [number, { changes }] of witness.commits.entries())
      for (const { part } of changes) this.#lastCommits.set(part, number);
  }

  run(): WitnessResult {
    const end = { atMs: Number.MAX_VALUE, changes: [] };
    for (const [number, commit] of [...this.#witness.commits, end].entries()) {
      this.#callUntil(commit.atMs);
      const isOverdue = (index: number) => deadlineOf(this.#history[index]!) < commit.atMs;
      this.#commitNumber = number;
      const stuckAt = [...this.#pending].find(isOverdue) ?? this.#explain(commit);
      if (stuckAt !== undefined) return { order: [...this.#order], stuckAt };
    }
    return { order: [...this.#order] };
  }

  /** The number of commits that the pass has reached. */
  get progress(): number {
    return this.#commitNumber;
  }

  /** Returns the guesses that differ from this pass's in one decision, the most promising first. */
  revisions(stuckAt: number): Revisions {
    const parts = this.#partsOf(stuckAt);
    // A change may lack its operation because that one has been used up for an earlier change.
    const suspicionOf = ({ part }: Alternative): number =>
      2 * Number(parts.includes(part)) + Number(this.#unexplainedParts.has(part));
    const sorted = this.#alternatives.toReversed().sort((a, b) => suspicionOf(b) - suspicionOf(a));
    return {
      related: sorted.filter((it) => suspicionOf(it) > 0),
      unrelated: sorted.filter((it) => suspicionOf(it) === 0),
    };
  }

  #withDelay(index: number, commitNumber: number): Guesses {
    const earliestCommits = new Map(this.#guesses.earliestCommits).set(index, commitNumber);
    return { ...this.#guesses, earliestCommits };
  }

  #withChoice(change: Change, choice: number): Guesses {
    return { ...this.#guesses, choices: new Map(this.#guesses.choices).set(change, choice) };
  }

  #partsOf(index: number): readonly string[] {
    return this.#witness.partsOf(this.#history[index]!.input);
  }

  #callUntil(ms: number): void {
    while (this.#uncalled.length > 0 && this.#history[this.#uncalled.at(-1)!]!.called <= ms) {
      const index = this.#uncalled.pop()!;
      this.#pending.add(index);
      this.#placeIfIneffective(index);
    }
  }

  #try(index: number): Candidate<S> | undefined {
    const { predecessors } = this.#witness;
    if (predecessors?.get(index)?.some((other) => !this.#order.has(other))) return undefined;
    const operation = this.#history[index]!;
    const state = stepOf(this.#model, this.#state, operation);
    if (state === false) return undefined;
    return { index, state, changes: this.#witness.changesOf(operation.input, this.#state, state) };
  }

  #placeIfIneffective(index: number): void {
    const operation = this.#history[index]!;
    const isEarly = this.#commitNumber <= (this.#guesses.earliestCommits.get(index) ?? -2);
    const candidate = isDone(operation) && !isEarly ? this.#try(index) : undefined;
    if (candidate?.changes.length !== 0) return;
    if (!this.#model.isReadOnly?.(operation.input, operation.output!))
      this.#ineffective.push(index);
    this.#place(candidate);
  }

  /** Appends an operation to the order, and then the pending ones that were waiting for it. */
  #place({ index, state }: Candidate<S>): void {
    this.#state = state;
    this.#order.add(index);
    this.#pending.delete(index);
    const footprintOf = (other: number) =>
      this.#model.footprint?.(this.#history[other]!.input) ?? this.#partsOf(other);
    const footprint = footprintOf(index);
    for (const other of this.#pending)
      if (footprintOf(other).some((part) => footprint.includes(part)))
        this.#placeIfIneffective(other);
  }

  /** Gives each change of a commit to an operation. Returns one that was placed too early. */
  #explain(commit: Commit): number | undefined {
    const number = this.#commitNumber;
    let rest = commit.changes;
    while (rest.length > 0) {
      const next = this.#nextOperation(rest);
      const isLogged = (made: Change) => rest.some(({ part }) => part === made.part);
      const change = next?.changes.find(isLogged) ?? rest[0]!;
      const delayable = this.#ineffective.filter((index) => this.#overlaps(index, change, commit));
      const tooEarly = delayable.filter((index) => this.#mayMake(index, change));
      const addDelays = ({ part }: Change, indexes = tooEarly): void => {
        for (const index of indexes)
          this.#alternatives.push({ part, guesses: () => this.#withDelay(index, number) });
      };
      if (next !== undefined) {
        // A change that no log has may mean that this operation is the wrong one.
        const unlogged = next.changes.filter((made) => !isLogged(made));
        for (const { part } of unlogged) this.#unexplainedParts.add(part);
        for (const made of [change, ...unlogged]) addDelays(made);
        rest = this.#without(rest, next.changes)!;
        this.#place(next);
        continue;
      }
      const early = tooEarly.pop();
      if (early !== undefined) {
        addDelays(change);
        this.correction = this.#withDelay(early, number);
        return early;
      }
      // A write without a visible change can prevent this one, as a renewal prevents an expiry.
      addDelays(change, delayable);
      // The change matters only if an operation has seen it, and that one will find no place.
      this.#unexplainedParts.add(change.part);
      rest = rest.slice(1);
    }
    return undefined;
  }

  /** Whether an operation accesses the part of a change, and may still run at its commit. */
  #overlaps(index: number, { part }: Change, { atMs }: Commit): boolean {
    return deadlineOf(this.#history[index]!) >= atMs && this.#partsOf(index).includes(part);
  }

  /** Whether an operation in the order would make the change if it ran in this commit instead. */
  #mayMake(index: number, { part, label }: Change): boolean {
    const isSame = (other: Change) => other.part === part && other.label === label;
    return this.#try(index)?.changes.some(isSame) === true;
  }

  /** Chooses an operation that makes some of the next changes. The most urgent one comes first. */
  #nextOperation(changes: readonly Change[]): Candidate<S> | undefined {
    const urgencyOf = ({ index }: Candidate<S>) =>
      Math.min(deadlineOf(this.#history[index]!), Number.MAX_VALUE);
    const isLogged = (made: Change) => changes.some(({ part }) => part === made.part);
    const fitOf = ({ changes: made }: Candidate<S>) => (made.every(isLogged) ? made.length : 0);
    for (const change of changes) {
      const candidates = [...this.#pending]
        .filter((index) => this.#partsOf(index).includes(change.part))
        .flatMap((index) => this.#try(index) ?? [])
        .filter(
          (candidate) => this.#without(changes, candidate.changes)?.includes(change) === false,
        )
        .sort((a, b) => fitOf(b) - fitOf(a) || urgencyOf(a) - urgencyOf(b));
      if (candidates.length === 0) continue;
      const choice = this.#guesses.choices.get(change) ?? 0;
      for (let other = candidates.length - 1; other > choice; other--) {
        const guesses = (): Guesses => this.#withChoice(change, other);
        this.#alternatives.push({ part: change.part, guesses });
      }
      return candidates[choice % candidates.length];
    }
    return undefined;
  }

  /** Removes `made` from `changes`. Returns undefined unless each is the next one of its part. */
  #without(changes: readonly Change[], made: readonly Change[]): readonly Change[] | undefined {
    const rest = [...changes];
    for (const { part, label } of made) {
      const position = rest.findIndex((change) => change.part === part);
      // A group that is lost or down to the end never applies its part of a transaction.
      if (position < 0 && (this.#lastCommits.get(part) ?? -1) < this.#commitNumber) continue;
      if (rest[position]?.label !== label) return undefined;
      rest.splice(position, 1);
    }
    return rest;
  }
}
