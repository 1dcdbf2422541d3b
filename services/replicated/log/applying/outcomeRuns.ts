/**
 * Applies a run of waiting outcomes to a wide parent in one step, which restores and stores the
 * parent once. With a step for each outcome, n children would cost n² in all.
 *
 * The parent handles the outcomes in their order, and each has its own entry in the history. The
 * leader ends the run after an outcome that does more than change contexts and stop children
 * (`ActorSystem.deliver`), or when the step has taken long. The log records how many outcomes the
 * step has taken. Watchers and feeds get one change for the run.
 *
 * Invariant: a run whose step throws has no effect. Its outcomes then take a step each, so errors,
 * timeouts, shortages and late outputs need no handling here.
 */
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { limits } from '../../model/limits.js';
import type { Instance, Message } from '../../model/state/instance.js';
import { lengthOf } from '../../model/state/outbox.js';
import { statusAndValueOf } from '../../model/state/stateText.js';
import type { Delivery, Draft } from '../../model/stepResult.js';
import { seedOf } from '../../sandbox/stepContext.js';
import type { MachineStep } from '../../step/stepRunner.js';
import type { AwaitingActor } from './awaitingActors.js';
import { outcomeDelivery } from './linkDelivery.js';
import type { CoreParts } from './timers.js';

/** How many parents the leader remembers after a run that has thrown. */
const suspectsMax = 1_024;
const declinedRun = new Error('each outcome takes a step of its own');

/** Returns the outcomes that directly follow `messages[index]`, and may share its step. */
export function outcomesAfter<M extends Message>(
  messages: readonly M[],
  index: number,
  isDeliverable: (message: M) => boolean,
): M[] {
  const { to, release, trace } = messages[index]!;
  const outcomes: M[] = [];
  let length = 0;
  for (const next of messages.slice(index + 1, index + limits.outcomesPerStepMax)) {
    const isAlike = next.to === to && next.release === release && next.trace === trace;
    length += lengthOf(next);
    if (!isAlike || next.link?.kind !== 'outcome' || length > limits.stateLengthMax) break;
    if (!isDeliverable(next)) break;
    outcomes.push(next);
  }
  return outcomes;
}

export class OutcomeRuns {
  readonly #parts: CoreParts;
  /**
   * How many more runs the leader declines for a parent whose run has thrown or timed out, so that
   * the outcomes before the faulty one do not each repeat that. Only logged results depend on it.
   */
  readonly #suspects = new Map<string, number>();

  constructor(parts: CoreParts) {
    this.#parts = parts;
  }

  /** Applies the first few of these outcomes to `parent`. Returns how many, which may be none. */
  apply(messages: readonly Message[], parent: Instance, actors: readonly AwaitingActor[]): number {
    const { context, steps, writer } = this.#parts;
    const { store } = context;
    const { address } = parent;
    const before = statusAndValueOf(parent);
    const needsConversion = (messages[0]!.release ?? Infinity) < store.machinesVersion;
    if (before.status !== 'active' || needsConversion) return 0;
    // Each outcome may reply to another open call.
    if (parent.calls !== undefined) return 0;
    const byLink = new Map(actors.map((actor) => [actor.linkId, actor]));
    const lateIndex = messages.findIndex(({ link }) => !byLink.has(link!.id));
    const length = lateIndex < 0 ? messages.length : lateIndex;
    if (length < 2) return 0;
    const deliveryAt = (index: number): Delivery =>
      outcomeDelivery(messages[index]!, byLink.get(messages[index]!.link!.id)!);
    // A step that runs twice must take the same outcomes.
    const isLong: boolean[] = [];
    const following = (index: number): Delivery | undefined =>
      index >= length || (isLong[index] ??= context.runner.isStepLong?.() === true)
        ? undefined
        : deliveryAt(index);
    let draft: Draft;
    try {
      const [delivery, seed] = [{ ...deliveryAt(0), following }, seedOf(-store.revision, address)];
      draft = steps.run(steps.stepOf(parent, delivery, seed), (it) => this.#compute(it, length));
      writer.store(draft);
    } catch (thrown) {
      if (thrown instanceof CannotApply) throw thrown;
      return 0;
    }
    const count = draft.outcomeCount ?? 1;
    for (let index = 0; index < count; index++) {
      const { event } = deliveryAt(index);
      const state = index === count - 1 ? draft.state : before;
      if (index > 0) store.work += limits.workPerItem + lengthOf(messages[index]!);
      writer.trace(address, 'message', event, { ...draft, state });
      writer.record(address, 'message', { event, state });
    }
    return count;
  }

  #compute(step: MachineStep, length: number): Draft {
    const suspects = this.#suspects;
    const declinedCount = suspects.get(step.address);
    if (declinedCount !== undefined) {
      if (declinedCount > 1) suspects.set(step.address, declinedCount - 1);
      else suspects.delete(step.address);
      throw declinedRun;
    }
    if (suspects.size >= suspectsMax) suspects.clear();
    // An interruption skips `catch` blocks, so the parent is a suspect until its step returns.
    suspects.set(step.address, length - 1);
    const draft = this.#parts.context.code.compute(step);
    suspects.delete(step.address);
    return draft;
  }
}
