/** Fires the timers of instances: once each, by log time, and in the order of their deadlines. */
import { invariant } from '../../../../machines/basics/invariant.js';
import { limits } from '../../model/limits.js';
import { parseState } from '../../model/packing/packedState.js';
import {
  firstNumberOf,
  type Instance,
  liveTimersOf,
  type Timer,
} from '../../model/state/instance.js';
import { level7MissingPattern } from '../../model/state/instanceCommand.js';
import { copyWith } from '../../model/state/patchedText.js';
import { madeBy } from '../../model/stepResult.js';
import { removeTimer } from '../../step/evaluation/instanceDraft.js';
import { Backpressure } from '../../step/stepRunner.js';
import { pausedError } from './inbox.js';
import type { InstanceSteps, StepsParts } from './instanceSteps.js';
import { outboxFullReason } from './outgoingMessages.js';
import type { Upgrader } from './upgrader.js';

export interface TimersParts extends StepsParts {
  readonly steps: InstanceSteps;
  readonly upgrader: Upgrader;
}

/** What the parts need that apply events, messages, outcomes and repairs. */
export interface CoreParts extends TimersParts {
  readonly timers: Timers;
}

export class Timers {
  protected readonly parts: TimersParts;

  constructor(parts: TimersParts) {
    this.parts = parts;
  }

  /** Advances the log time, and fires due timers. Those that they set fire in a later call. */
  fireDue(logTimeMs: number, firedMax: number): void {
    const { context, upgrader } = this.parts;
    const { store } = context;
    context.logTimeMs = logTimeMs;
    const { lastNumber } = store;
    for (let firedCount = 0; firedCount < firedMax; firedCount++) {
      if (!store.hasDueTimer(logTimeMs) || store.isOverBudget) return;
      const due = store.earliestTimer()!;
      if (due.timer.number > lastNumber) return;
      invariant(due.timer.dueMs <= logTimeMs, 'TimerFiresByLogTime');
      if (context.runner.isTurnOver?.('timers')) return;
      context.isFromTimer = true;
      const adaptation = upgrader.tryAdapt(due.instance.address);
      if (adaptation === 'needless') this.#fire(due.instance, due.timer);
      context.isFromTimer = false;
      if (adaptation === 'waits') return;
    }
  }

  /**
   * Fires an instance's due timers, beyond any limit for the entry. Throws if the event must wait,
   * because the instance is paused, or because a timer must wait, which no event may overtake.
   * `heldSinceMs` is the arrival of a held message, which later timers must not overtake.
   */
  fireBeforeEvent(address: string, heldSinceMs?: number): void {
    const { store, logTimeMs } = this.parts.context;
    this.parts.upgrader.adapt(address);
    const { timers, pause } = store.get(address) ?? {};
    if (pause !== undefined) throw pausedError(address, pause);
    if (timers === undefined || timers.length === 0) return;
    // A held message has arrived before the end of its instance, and so before the removal.
    const due = timers.filter(({ dueMs, event }) =>
      heldSinceMs === undefined ? dueMs <= logTimeMs : dueMs <= heldSinceMs && event !== undefined,
    );
    for (const { number } of due.toSorted(byDeadline)) {
      const instance = store.get(address);
      // An earlier timer may have cancelled this one or removed the instance.
      const timer = instance?.timers.find((other) => other.number === number);
      let shortage = '';
      if (timer === undefined || this.#fire(instance!, timer, (it) => (shortage = it))) continue;
      // For every other shortage, the entries of earlier releases must replay with their text.
      throw new Backpressure(level7MissingPattern.test(shortage) ? shortage : outboxFullReason);
    }
  }

  /** Removes those of these instances that wait for their removal, within the entry's budget. */
  removeFinished(addresses: readonly string[]): void {
    const { context, upgrader } = this.parts;
    const { store } = context;
    for (const address of addresses) {
      if (store.isOverBudget) return;
      if (!store.isServed(address) || upgrader.tryAdapt(address) === 'waits') continue;
      const instance = store.get(address);
      if (!liveTimersOf(instance).some(({ event }) => event === undefined)) continue;
      store.work += instance!.text.length;
      this.expire(instance!);
    }
  }

  /** Removes an instance after its retention. One that has ended in an error is kept as failed. */
  protected expire(instance: Instance): void {
    const { writer } = this.parts;
    const { error: reason = null, ...state } = parseState(instance.text);
    if (state.status !== 'error') {
      this.markKeyUsed(instance.address);
      return writer.forget(instance, 'expired');
    }
    const failure = { timers: [], activities: [] };
    writer.update({ ...instance, text: JSON.stringify(state), timers: [], failure, reason });
  }

  protected markKeyUsed(address: string): void {
    const { store, logTimeMs } = this.parts.context;
    store.receipts.markKeyUsed(address, logTimeMs);
  }

  /** Backs off, because each try writes to the log. */
  protected holdMsOf({ dueMs }: Timer): number {
    const delayMs = this.parts.context.logTimeMs - dueMs;
    return Math.max(limits.timerHoldMs, Math.min(Math.floor(delayMs / 8), limits.timerHoldMsMax));
  }

  /** Fires a timer. Under backpressure, holds the instance's timers back and returns false. */
  #fire(instance: Instance, timer: Timer, onWait?: (shortage: string) => void): boolean {
    const { context, steps, writer } = this.parts;
    if (timer.event === undefined) {
      this.expire(instance);
      return true;
    }
    const delivery = madeBy(timer.from, { event: timer.event, to: timer.to });
    const timers = removeTimer(instance.timers, timer);
    invariant(timers.length < instance.timers.length, 'TimerFiresOnce');
    const source = { number: firstNumberOf(timer), cause: 'timer', onWait } as const;
    // A timer may fire on the way to another step, whose cause it does not share.
    const { trace, isFromClient } = context;
    steps.setCause(undefined);
    const isApplied = steps.applyInternalEvent(copyWith(instance, { timers }), delivery, source);
    steps.setCause(trace, isFromClient);
    if (isApplied) return true;
    // Hold the later timers too, so that they keep their order.
    const heldUntilMs = context.logTimeMs + this.holdMsOf(timer);
    const heldTimers = instance.timers.map((other) =>
      other.dueMs > heldUntilMs ? other : { ...other, heldUntilMs },
    );
    writer.update({ ...instance, timers: heldTimers });
    return false;
  }
}

function byDeadline(a: Timer, b: Timer): number {
  return a.dueMs - b.dueMs || a.number - b.number;
}
