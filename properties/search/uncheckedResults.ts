/** Finds the results of a search that its model could not check. */
import { withoutAbsentResults } from '../../sim/linearizability/checkLinearizable.js';
import { checksResultOf, type Model } from '../../sim/linearizability/model.js';
import { isDone } from '../../sim/linearizability/operation.js';
import type { Operation } from '../../sim/run.js';

/** Fewer operations of a type may all throw by chance. */
const throwsMin = 20;

export class UncheckedResults {
  readonly #model: Model<unknown, unknown, unknown>;
  readonly #countsByType = new Map<string, { returned: number; threw: number }>();
  #needsAnswer = false;

  constructor(model: Model<unknown, unknown, unknown>) {
    this.#model = model;
  }

  add(history: readonly Operation[]): void {
    for (const operation of withoutAbsentResults(history.filter(isDone), this.#model)) {
      const { kind, input, output } = operation;
      const hasReturned = 'output' in operation;
      if (hasReturned && output === undefined && this.#model.answer === undefined)
        this.#needsAnswer ||= checksResultOf(this.#model, input);
      // Without the option `query`, clients send queries that the machine need not understand.
      if (input === undefined) continue;
      const { type } = Object(input) as { type?: unknown };
      const name = typeof type === 'string' ? `${kind} of type ${type}` : kind;
      const counts = this.#countsByType.get(name) ?? { returned: 0, threw: 0 };
      if (hasReturned) counts.returned++;
      else if (checksResultOf(this.#model, input)) counts.threw++;
      this.#countsByType.set(name, counts);
    }
  }

  *messages(): Generator<string> {
    if (this.#needsAnswer)
      yield 'a result was undefined, which `step` takes for unknown; give the model an `answer`';
    for (const [name, { returned, threw }] of this.#countsByType)
      if (returned === 0 && threw >= throwsMin)
        yield `no ${name} returned a result, and the model does not check errors`;
  }
}
