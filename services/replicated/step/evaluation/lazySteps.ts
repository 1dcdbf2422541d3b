/**
 * Steps a long state lazily: the step parses and encodes only what it touches
 * (`packing/lazyState.ts`).
 *
 * A lazy step is speculative. If any of its actors throws, or it has a plain action, or it passes a
 * proxy to a function that can tell, its result is discarded, and the step runs again on a parsed
 * state.
 *
 * Invariant (Lazy Equals Eager): a lazy step that is not discarded has the result of an eager one.
 * Servers therefore need not agree on which steps are lazy.
 */
import { fnvOfText } from '../../../../actors/wire/fnv.js';
import { rawJson } from '../../../../actors/wire/rawJson.js';
import type { KnownEnds } from '../../model/packing/jsonRanges.js';
import { type LazyLengths, LazyState } from '../../model/packing/lazyState.js';
import { LazyValue } from '../../model/packing/lazyValue.js';
import { setLazySource } from '../../model/packing/pack.js';
import type { PackedState } from '../../model/packing/packedState.js';
import { withSharedPaths } from '../../model/packing/sharedObjects.js';
import type { StepResult } from '../../model/stepResult.js';
import { exposurePatches, exposures } from '../../sandbox/proxyExposure.js';
import { patchSandbox, saveSandbox } from '../../sandbox/sandbox.js';
import type { StepSemantics } from './stepSemantics.js';

/** The result of a step, and the text of its state if that is known. */
export interface EncodedResult extends StepResult {
  readonly text?: string;
}

export interface LazySettings extends LazyLengths {
  /** The length of text from which a state is stepped lazily. */
  readonly stateLengthMin: number;
  /** How many steps of a kind are eager after one that has gained nothing. */
  readonly eagerStepsAfterLoss: number;
}

/** Only tests change them; see `testSupport/lazyEqualsEager.fixture.ts`. */
export const lazySettings: LazySettings = {
  stateLengthMin: 2_048,
  fieldLengthMin: 1_024,
  itemLengthMin: 48,
  eagerStepsAfterLoss: 32,
};

/** Parsing item by item is slower than parsing all, so a step loses if it parses more than this. */
const parsedFractionMax = 1 / 5;

/** A step that is pure, and can therefore run twice. */
export interface LazyStep {
  /** The machine and the type of the event. Steps of one kind tend to touch the same parts. */
  readonly kind: string;
  readonly text: string;
  readonly knownEnds: KnownEnds | undefined;
  readonly semantics: StepSemantics;
  readonly run: (state: PackedState) => StepResult;
}

export class LazySteps {
  /** How many more steps of a kind are eager, by its hash. A collision only costs time. */
  readonly #eagerCounts = new Uint8Array(4_096);

  isLong(text: string): boolean {
    return text.length >= lazySettings.stateLengthMin;
  }

  /** Returns undefined if the caller must run the step eagerly. */
  tryStep(step: LazyStep): EncodedResult | undefined {
    const counts = this.#eagerCounts;
    const slot = fnvOfText(step.kind) % counts.length;
    if (counts[slot]! > 0) {
      counts[slot]!--;
      return undefined;
    }
    const source = new LazyState(step.text, lazySettings, step.knownEnds);
    const result = stepLazily(source, step);
    if (result === undefined || source.parsedLength >= parsedFractionMax * source.lazyLength)
      counts[slot] = lazySettings.eagerStepsAfterLoss;
    return result;
  }
}

function stepLazily(source: LazyState, step: LazyStep): EncodedResult | undefined {
  const [exposureCount, restore] = [exposures.count, saveSandbox()];
  const outerSource = setLazySource(source);
  try {
    const state = source.parse();
    if (state === undefined) return undefined;
    patchSandbox(exposurePatches);
    const result = step.run(state);
    // A plain action runs after the step, where it could neither be watched nor run again.
    if (exposures.count !== exposureCount || result.effects.length > 0) return undefined;
    return encode(result, source, step);
  } catch {
    return undefined;
  } finally {
    setLazySource(outerSource);
    restore();
  }
}

/** Only `result.state` can hold lazy values, because `pack` copies them for any other purpose. */
function encode(result: StepResult, source: LazyState, step: LazyStep): EncodedResult {
  const { state, isChanged, mayBeMutated } = result;
  const { keepsValues, mark } = step.semantics;
  let { text } = step;
  if (isChanged || mayBeMutated === true)
    text = mark(source.stringify(keepsValues ? withSharedPaths(state, isLazy) : state));
  const known = { status: state.status, value: state.value };
  return { ...result, text, state: rawJson<PackedState>(text, Object.keys(state), known) };
}

const isLazy = (value: object): boolean => value instanceof LazyValue;
