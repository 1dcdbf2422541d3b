/**
 * Opens and closes the calls that wait for the reply of a later step; see `state/openCall.ts`.
 *
 * A call closes with the first reply of a step of its own work. It closes without one once that
 * work is over, or its instance ends, fails or is removed. Its outcome then becomes an ordinary
 * receipt. No call keeps another one out, so the servers need not know whether a caller has left.
 */
import { actorsIn } from '../../model/packing/packedState.js';
import type { Receipt } from '../../model/state/ids/receiptRecord.js';
import { combineReceipts } from '../../model/state/ids/sharedReceipts.js';
import { firstNumberOf, type Instance } from '../../model/state/instance.js';
import type { AppliedOutcome } from '../../model/state/instanceCommand.js';
import {
  type Caller,
  callsTopicOf,
  findOpenCall,
  type OpenCall,
  type Work,
} from '../../model/state/openCall.js';
import { copyWith } from '../../model/state/patchedText.js';
import { statusAndValueOf } from '../../model/state/stateText.js';
import type { DraftBase } from '../../model/stepResult.js';
import { linkedActorsOf } from '../../step/messages/links.js';
import type { EntryContext } from './entryContext.js';

/** A step that the work of an open call has caused. */
export interface OwnedStep {
  readonly call: OpenCall;
  /** The instance before the step. */
  readonly base: DraftBase;
  readonly replyJson: string | undefined;
}

type Closing = readonly [call: Caller, outcome: AppliedOutcome];

const noWork: Work = { timers: [], actors: [] };

/** Returns the open call that owns a timer or an actor. */
export function ownerOf(
  { calls }: Instance,
  kind: keyof Work,
  number: number | undefined,
): OpenCall | undefined {
  return number === undefined ? undefined : calls?.find((call) => call[kind].includes(number));
}

export class OpenCalls {
  readonly #context: EntryContext;

  constructor(context: EntryContext) {
    this.#context = context;
  }

  /** Opens a call whose stored step has given no reply, if that step has started any work. */
  open(caller: Caller, base: DraftBase): void {
    const instance = this.#context.store.get(base.address)!;
    if (endOf(instance) !== undefined) return;
    const started = without(this.#workOf(instance), this.#workOf(base));
    if (hasWork(started))
      this.#store(instance, [...(instance.calls ?? []), { ...caller, ...started }]);
  }

  /** Returns what a repetition gets while its call is open. */
  receiptOf(address: string, id: string): Receipt | undefined {
    const call = findOpenCall(this.#context.store.get(address), id);
    return call && this.#receiptOf(address, [call, { handled: true, isOpen: true }]);
  }

  /** Updates the calls of an instance after a change, and returns the instance. */
  review(instance: Instance, step?: OwnedStep): Instance {
    const end = endOf(instance);
    const pending = end === undefined ? this.#workOf(instance) : noWork;
    const started = step === undefined ? noWork : without(pending, this.#workOf(step.base));
    const open: OpenCall[] = [];
    const closed: Closing[] = [];
    for (const call of instance.calls ?? []) {
      const isOwner = call.id === step?.call.id;
      const work = within(pending, isOwner ? [call, started] : [call]);
      if (isOwner && step.replyJson !== undefined)
        closed.push([call, { handled: true, replyJson: step.replyJson }]);
      else if (hasWork(work)) open.push({ ...call, ...work });
      else closed.push([call, { handled: true, ...(end && { end }) }]);
    }
    if (JSON.stringify(open) === JSON.stringify(instance.calls)) return instance;
    const stored = this.#store(instance, open);
    this.#close(instance.address, closed);
    return stored;
  }

  /** Call it after the removal of an instance. */
  onRemoval({ address, calls = [] }: Instance): void {
    this.#close(
      address,
      calls.map((call) => [call, { handled: true, end: 'removed' }]),
    );
  }

  #store(instance: Instance, calls: readonly OpenCall[]): Instance {
    const { store } = this.#context;
    const { lastNumber } = store;
    return store.change(
      copyWith(instance, { calls: calls.length > 0 ? calls : undefined, lastNumber }),
    );
  }

  #close(address: string, closed: readonly Closing[]): void {
    const context = this.#context;
    const { store, watchers } = context;
    for (const closing of closed) {
      const added = this.#receiptOf(address, closing);
      const stored = store.receipts.get(address, added.id);
      store.receipts.add(stored === undefined ? added : combineReceipts(stored, added));
      store.work += closing[1].replyJson?.length ?? 0;
    }
    if (closed.length > 0 && !store.isSpeculative)
      watchers.publish(callsTopicOf(address), store.revision, () => context.updateOf(address));
  }

  #receiptOf(address: string, [{ id, index, digest }, outcome]: Closing): Receipt {
    const at = this.#context.logTimeMs;
    return { address, id, at, index, outcomes: [outcome], ...(digest && { digest }) };
  }

  #workOf({ text, timers, activities }: DraftBase): Work {
    this.#context.store.work += text.length;
    const children = linkedActorsOf({ actors: actorsIn(text) });
    return {
      timers: timers.map(firstNumberOf),
      actors: [...activities.map(({ actor }) => actor!), ...children.map(({ number }) => number)],
    };
  }
}

function endOf(instance: Instance): AppliedOutcome['end'] {
  const { status } = statusAndValueOf(instance);
  if (status === 'active') return undefined;
  return status === 'error' ? 'failed' : 'ended';
}

function hasWork({ timers, actors }: Work): boolean {
  return timers.length + actors.length > 0;
}

function without(work: Work, other: Work): Work {
  const of = (kind: keyof Work): number[] => work[kind].filter((it) => !other[kind].includes(it));
  return { timers: of('timers'), actors: of('actors') };
}

/** Returns those items of `parts` that `work` has too. */
function within(work: Work, parts: readonly Work[]): Work {
  const of = (kind: keyof Work): number[] =>
    parts.flatMap((part) => part[kind]).filter((it) => work[kind].includes(it));
  return { timers: of('timers'), actors: of('actors') };
}
