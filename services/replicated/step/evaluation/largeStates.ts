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
import { type PackedState, parseState, type SharedPaths } from '../../model/packing/packedState.js';
import { link, withSharedObjects, withSharedPaths } from '../../model/packing/sharedObjects.js';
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

/** A state without its field `shared`, and that field. */
interface CachedState {
  readonly tree: Part;
  readonly shared: SharedPaths | undefined;
}

type Step = (state: PackedState) => StepResult;

interface Entry {
  readonly text: string;
  /** Undefined until the next step, so that an instance that is stepped rarely gets no tree. */
  readonly cached: CachedState | undefined;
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
  step(address: string, text: string, keepsValues: boolean, step: Step): EncodedResult {
    const entry = this.#entries.get(address);
    let stepsToSkip = Math.max(0, (entry?.stepsToSkip ?? 0) - 1);
    if (entry !== undefined && stepsToSkip === 0) {
      const result = this.#stepShared(address, treeOf(text, entry), keepsValues, step);
      if (result !== undefined) return result;
      stepsToSkip = skippedStepsAfterLoss;
    }
    this.#remember(address, { text, cached: undefined, stepsToSkip });
    return step(withSharedObjects(parseState(text)));
  }

  #stepShared(address: string, old: CachedState, keepsValues: boolean, step: Step) {
    const writeCount = sharedWriteCount();
    let result: StepResult;
    // `structuredClone` is the one standard function that rejects a proxy.
    const restore = replaceStructuredClone(refuseSharing);
    try {
      const arrays: SharedArray[] = [];
      const state = materialize(old.tree, arrays) as PackedState;
      if (old.shared !== undefined) link(state, old.shared);
      setSharedArrays(arrays);
      result = step(state);
    } catch {
      return undefined;
    } finally {
      restore();
      setSharedArrays([]);
    }
    if (sharedWriteCount() !== writeCount || result.effects.length > 0) return undefined;
    let [next, encodedLength] = [old, 0];
    if (result.isChanged || result.mayBeMutated === true) {
      const { tree, isOpaque, ...encoded } = encodeTree(result.state, old.tree);
      const state = keepsValues && isOpaque ? withSharedPaths(result.state, isOpaque) : undefined;
      [next, encodedLength] = [{ tree, shared: state?.shared }, encoded.encodedLength];
    }
    const { tree, shared } = next;
    const json = shared
      ? `${tree.json.slice(0, -1)},"shared":${JSON.stringify(shared)}}`
      : tree.json;
    const text = withLargeMark(json);
    this.#remember(
      address,
      encodedLength < text.length / 2
        ? { text, cached: next, stepsToSkip: 0 }
        : { text, cached: undefined, stepsToSkip: skippedStepsAfterLoss },
    );
    // No shared value may leave the step.
    const { status, value } = result.state;
    return {
      ...result,
      text,
      state: rawJson<PackedState>(tree.json, Object.keys(result.state), {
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

function treeOf(text: string, entry: Entry): CachedState {
  if (entry.cached !== undefined && entry.text === text) return entry.cached;
  const { shared, ...state } = parseState(text);
  return { tree: encodeTree(state).tree, shared };
}
