/** The invariant Lazy Equals Eager: runs each step both ways, however short its state is. */
import { pack } from '../model/packing/pack.js';
import { parseState } from '../model/packing/packedState.js';
import { withSharedObjects, withSharedPaths } from '../model/packing/sharedObjects.js';
import { patchSettings } from '../model/state/patchedText.js';
import {
  type EncodedResult,
  type LazySettings,
  type LazyStep,
  LazySteps,
  lazySettings,
} from '../step/evaluation/lazySteps.js';

export const lazyLaw = {
  law: 'Lazy Equals Eager',
  sentence: 'A step that parses only what it touches has the result of one that parses all.',
};

const alwaysLazy: LazySettings = {
  stateLengthMin: 0,
  fieldLengthMin: 2,
  itemLengthMin: 0,
  eagerStepsAfterLoss: 0,
};

/**
 * Compares the steps of this process from its creation until `stop`. It also lets states of a few
 * kB be kept as patches.
 */
export class LazyComparison {
  /** How many lazy steps have been compared. */
  count = 0;
  /** The first difference. */
  difference: string | undefined;
  readonly stop: () => void;

  constructor(settings: Partial<LazySettings> = {}) {
    const [{ prototype }, saved] = [LazySteps, { ...lazySettings }];
    // oxlint-disable-next-line typescript/unbound-method -- it is called with a receiver
    const { tryStep } = prototype;
    const compare = (step: LazyStep, lazy: EncodedResult) => this.#compare(step, lazy);
    const { lengthMin } = patchSettings;
    Object.assign(lazySettings, alwaysLazy, settings);
    patchSettings.lengthMin = 2_048;
    prototype.tryStep = function (this: LazySteps, step) {
      const lazy = tryStep.call(this, step);
      if (lazy !== undefined) compare(step, lazy);
      return lazy;
    };
    this.stop = () => {
      Object.assign(lazySettings, saved);
      patchSettings.lengthMin = lengthMin;
      prototype.tryStep = tryStep;
    };
  }

  #compare(step: LazyStep, result: EncodedResult): void {
    const [lazy, eager] = [describe(step, () => result), describeEager(step)];
    this.count++;
    if (lazy === eager) return;
    // A step that draws real random values, or reads a variable, has no single result. One that
    // throws at random may do so twice in a row.
    for (let run = 0; run < 8; run++) if (eager !== describeEager(step)) return;
    let at = 0;
    while (lazy[at] === eager[at]) at++;
    const [found, expected] = [lazy, eager].map((it) => it.slice(Math.max(0, at - 80), at + 80));
    this.difference ??= `${step.kind} gives …${found}… instead of …${expected}…`;
  }
}

function describeEager(step: LazyStep): string {
  return describe(step, () => step.run(withSharedObjects(parseState(step.text))));
}

function describe({ semantics, text: before }: LazyStep, run: () => EncodedResult): string {
  try {
    const { state, text, emitted, ...rest } = run();
    const encode = () => JSON.stringify(semantics.keepsValues ? withSharedPaths(state) : state);
    const isEncoded = rest.isChanged || rest.mayBeMutated === true;
    const stored = text ?? (isEncoded ? semantics.mark(encode()) : before);
    // Cloning fails for a proxy that has left its step.
    const outputs = structuredClone({ ...rest, value: state.value, emitted });
    const events = outputs.emitted.map((event) => pack(event, 'event'));
    return `${stored}|${JSON.stringify({ ...outputs, emitted: events })}`;
  } catch (error) {
    return String(error);
  }
}
