/**
 * A cache of the large states that were stepped recently, as trees (`packing/sharedState.ts`).
 *
 * A step on a cached state is speculative. If it throws, writes to a shared value or passes one to
 * the leader, its result is discarded and the step runs again on a private copy. The cache
 * therefore changes no result, and servers need not agree on its content.
 */
import type { EventObject } from 'xstate';
import { rawJson } from '../../../../actors/wire/rawJson.js';
import {
  copyPacked,
  pack,
  type SharedArray,
  setSharedArrays,
  unpack,
} from '../../model/packing/pack.js';
import { type PackedState, parseState } from '../../model/packing/packedState.js';
import {
  encodeTree,
  materialize,
  type Part,
  refuseSharing,
  sharedWriteCount,
} from '../../model/packing/sharedState.js';
import { withLargeMark } from '../../model/state/instance.js';
import type { StepResult } from '../../model/stepResult.js';
import { replaceStructuredClone } from '../../sandbox/sandbox.js';

/** The total length of the cached states. A tree takes about eight times as many bytes. */
const cachedLengthMax = 4 * 1024 * 1024;
/** How many steps of an instance use a private copy after one that gained nothing from sharing. */
const skippedStepsAfterLoss = 64;

interface Entry {
  readonly text: string;
  /** Undefined until the next step, so that an instance that is stepped rarely gets no tree. */
  readonly tree: Part | undefined;
  readonly stepsToSkip: number;
}

/** The result of a step, and the text of its state if that is known. */
export interface EncodedResult extends StepResult {
  readonly text?: string;
}

export class LargeStates {
  /** The entries by address, least recently used first. */
  readonly #entries = new Map<string, Entry>();

  /** Runs `step` on the state `text`. `step` must be pure, and must not keep its argument. */
  step(address: string, text: string, step: (state: PackedState) => StepResult): EncodedResult {
    const entry = this.#entries.get(address);
    let stepsToSkip = Math.max(0, (entry?.stepsToSkip ?? 0) - 1);
    if (entry !== undefined && stepsToSkip === 0) {
      const result = this.#stepShared(address, treeOf(text, entry), step);
      if (result !== undefined) return result;
      stepsToSkip = skippedStepsAfterLoss;
    }
    this.#remember(address, { text, tree: undefined, stepsToSkip });
    return step(parseState(text));
  }

  #stepShared(address: string, tree: Part, step: (state: PackedState) => StepResult) {
    const writeCount = sharedWriteCount();
    let result: StepResult;
    // `structuredClone` is the one standard function that rejects a proxy.
    const restore = replaceStructuredClone(refuseSharing);
    try {
      const arrays: SharedArray[] = [];
      const state = materialize(tree, arrays) as PackedState;
      setSharedArrays(arrays);
      result = step(state);
    } catch {
      return undefined;
    } finally {
      restore();
      setSharedArrays([]);
    }
    if (sharedWriteCount() !== writeCount || result.effects.length > 0) return undefined;
    const { tree: next, encodedLength } = result.isChanged
      ? encodeTree(result.state, tree)
      : { tree, encodedLength: 0 };
    const text = withLargeMark(next.json);
    this.#remember(
      address,
      encodedLength < text.length / 2
        ? { text, tree: next, stepsToSkip: 0 }
        : { text, tree: undefined, stepsToSkip: skippedStepsAfterLoss },
    );
    // No shared value may leave the step.
    const { status, value } = result.state;
    return {
      ...result,
      text,
      state: rawJson<PackedState>(next.json, Object.keys(result.state), {
        status,
        value: copyPacked(value),
      }),
      emitted: result.emitted.map(
        (event) => unpack(copyPacked(pack(event, 'event')), 'event') as EventObject,
      ),
      timers: copyPacked(result.timers),
      started: copyPacked(result.started),
    };
  }

  #remember(address: string, entry: Entry): void {
    this.#entries.delete(address);
    this.#entries.set(address, entry);
    // The total is not stored, because a step may be interrupted at any point.
    let length = 0;
    for (const { text } of this.#entries.values()) length += text.length;
    for (const [oldest, { text }] of this.#entries) {
      if (length <= cachedLengthMax) return;
      this.#entries.delete(oldest);
      length -= text.length;
    }
  }
}

function treeOf(text: string, cached: Entry): Part {
  if (cached.tree !== undefined && cached.text === text) return cached.tree;
  return encodeTree(parseState(text)).tree;
}
