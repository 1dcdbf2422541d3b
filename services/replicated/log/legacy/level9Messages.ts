/**
 * The fate of a rejected message at feature level 9.
 *
 * A receiver keeps a message only if it has failed or thrown, and only up to a limit. A message
 * that no transition takes is ignored, unless it has `returnUnhandled` or was kept. A wildcard
 * takes `@undelivered`, and dead letters are removed with their instance. A late output is the
 * bounce of its child's cancellation, and is never kept.
 */
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { matchesEvent } from '../../../../machines/xstate/stateNodes.js';
import { copyJson } from '../../model/packing/pack.js';
import { type Instance, parseAddress } from '../../model/state/instance.js';
import type { Message } from '../../model/state/outbox.js';
import type { ChartSkeleton } from '../../model/state/storedCharts.js';
import { seedOf } from '../../sandbox/stepContext.js';
import { cancellation } from '../../step/messages/links.js';
import { keepEvents } from '../../step/stepRunner.js';
import { DeadLetters } from '../applying/deadLetters.js';
import { type LateOutput, type Refusal, RejectedMessages } from '../applying/rejectedMessages.js';

/** The lengths from which one instance, and a whole group, keep no more messages. */
export const keptLengthsMax = {
  inboxes: { instance: 16 * 1024 * 1024, group: 128 * 1024 * 1024 },
  deadLetters: { instance: 4 * 1024 * 1024, group: 32 * 1024 * 1024 },
} as const;

export class Level9DeadLetters extends DeadLetters {
  override onRemoval(address: string, _cause: string, isFinal: boolean): void {
    this.drop(address, isFinal ? 'expired' : 'discarded');
  }
}

export class Level9RejectedMessages extends RejectedMessages {
  override settle(message: Message, { reason, error }: Refusal): boolean {
    const { outgoing, deadLetters } = this.parts;
    const mayBeKept = reason === 'failed' || error !== undefined;
    if (message.isDeadLetter) deadLetters.add(message, error ?? `its delivery ended as ${reason}`);
    else if (!mayBeKept) outgoing.returnToSender(message, reason);
    else if (reason === 'unhandled' && !message.returnUnhandled) return this.keep(message, error);
    else if (error === undefined && !this.#mayBeTakenBack(message)) return this.keep(message);
    else {
      const { to, link, create, returnUnhandled } = message;
      const failureId = error === undefined ? this.failureIdOf(to) : undefined;
      const original = copyJson({ to, link, create, returnUnhandled, error, failureId });
      outgoing.returnToSender(message, reason, original as Message['original']);
    }
    return true;
  }

  override deliverLateOutput(
    message: Message,
    parent: Instance | undefined,
    { output, ...child }: LateOutput,
  ): boolean {
    const bounce = { type: '@undelivered', ...child, reason: 'final', event: cancellation, output };
    return this.deliverBounce({ ...message, event: JSON.stringify(bounce) }, parent);
  }

  protected override mayTake(): boolean {
    return true;
  }

  protected override isHarmless({ error }: Message): boolean {
    return error === undefined;
  }

  /** A receiver at a limit returns the message for good. */
  protected override keep(message: Message, error?: string): boolean {
    const { context, inbox, deadLetters, outgoing } = this.parts;
    const { to } = message;
    const reason = error === undefined ? 'failed' : 'threw';
    const name = error === undefined ? 'inboxes' : 'deadLetters';
    const [queues, max] = [context.store.outbox[name], keptLengthsMax[name]];
    const isFull = queues.lengthFor(to) >= max.instance || queues.length >= max.group;
    const fits = !isFull && this.#hasMemory(to, reason);
    if (fits === undefined) return false;
    if (!fits) outgoing.returnToSender(message, reason);
    else if (error === undefined) inbox.keep(message);
    else deadLetters.add(message, error);
    return true;
  }

  #mayBeTakenBack({ from }: Message): boolean {
    const chart = this.parts.context.store.charts?.machines.get(parseAddress(from).machine);
    return chart === undefined || mayHandle(chart.skeleton, '@undelivered');
  }

  /** Returns the leader's decision, or undefined if this log entry has no room to record one. */
  #hasMemory(address: string, reason: keyof typeof keepEvents): boolean | undefined {
    const { context, steps } = this.parts;
    const [seed, { lastNumber }] = [seedOf(context.logTimeMs, address) >>> 0, context.store];
    try {
      const step = { address, event: keepEvents[reason], seed, base: undefined, lastNumber };
      return steps.run(step, (): boolean => true);
    } catch (thrown) {
      if (thrown instanceof CannotApply) throw thrown;
      return undefined;
    }
  }
}

/** Whether any actor of a machine could take an event, in any state. A reducer could take all. */
function mayHandle({ events, actors }: ChartSkeleton, type: string): boolean {
  if (events?.some((descriptor) => matchesEvent(descriptor, type)) ?? true) return true;
  return Object.values(actors).some((logic) =>
    typeof logic === 'object' ? mayHandle(logic, type) : logic === 'reducer',
  );
}
