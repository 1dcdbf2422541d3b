/** Applies the messages that begin and end a link; see `messages/links.ts`. */
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { asError } from '../../../../actors/raftError.js';
import { copyJson, type Packed, unpack } from '../../model/packing/pack.js';
import { type Instance, type Message, parseAddress } from '../../model/state/instance.js';
import { resolveAddress } from '../../model/state/instanceCommand.js';
import { activityDelivery, type Delivery, madeBy } from '../../model/stepResult.js';
import { seedOf } from '../../sandbox/stepContext.js';
import type { LinkOutcome } from '../../step/messages/links.js';
import type { AwaitingActor } from './awaitingActors.js';
import type { CoreParts } from './timers.js';

/** Creates a child, or tells its parent why not. Returns false if the message must wait. */
export function startChild(
  { context, timers, steps, outgoing }: CoreParts,
  message: Message,
): boolean {
  const { store, logTimeMs } = context;
  const {
    from,
    to: address,
    event,
    link,
    release: machinesVersion = store.machinesVersion,
  } = message;
  const { senders, droppable } = message;
  const fields = { ...(senders && { senders }), ...(droppable && { droppable }) };
  const child = { address, parent: { address: from, id: link!.id, ...fields } };
  const onRetry = { from, to: address, event, link: link!, release: machinesVersion, ...fields };
  try {
    // The timer that removes an earlier instance may be due.
    if (store.get(address)?.pause === undefined) timers.fireBeforeEvent(address);
    if (store.get(address) !== undefined) {
      outgoing.reportFailure(child, {
        code: 'INSTANCE_EXISTS',
        problem: 'exists already',
        onRetry,
      });
      return true;
    }
    resolveAddress(parseAddress(address), context.catalog().machines);
    const { input: value } = unpack(JSON.parse(event), 'event') as { readonly input?: unknown };
    const input = value === undefined ? undefined : { value, from: machinesVersion };
    steps.start(address, input, seedOf(logTimeMs, address), child.parent);
  } catch (thrown) {
    if (thrown instanceof CannotApply) throw thrown;
    if (steps.mustWait(thrown)) return false;
    const cause = asError(thrown);
    outgoing.reportFailure(child, {
      code: store.receipts.isKeyUsed(address) ? 'INSTANCE_EXISTS' : 'INSTANCE_FAILED',
      problem: 'cannot start',
      cause,
      onRetry,
    });
  }
  return true;
}

/**
 * Applies an outcome or a cancellation like the event of a timer: the instance fails if its machine
 * throws. Returns false if the message must wait.
 */
export function applyLinkEnd(
  { context, steps, outgoing }: CoreParts,
  message: Message,
  instance: Instance,
  delivery: Delivery,
  onAdmitted?: () => void,
): boolean {
  const recover = (thrown: unknown): boolean =>
    message.isRetried === true && outgoing.retryChild(delivery, thrown);
  const source = { number: context.store.revision, cause: 'message', recover, onAdmitted } as const;
  return steps.applyInternalEvent(instance, madeBy(message.release, delivery), source);
}

/** Returns undefined if the instance is not an end of the message's link. */
export function deliveryOf(
  message: Message,
  instance: Instance,
  actors: readonly AwaitingActor[],
): Delivery | undefined {
  const { link, event } = message;
  if (link!.kind === 'cancel')
    return instance.parent?.id === link!.id ? { event: JSON.parse(event) as Packed } : undefined;
  const actor = actors.find((it) => it.linkId === link!.id);
  return actor && outcomeDelivery(message, actor);
}

export function outcomeDelivery({ event }: Message, actor: AwaitingActor): Delivery {
  const { output, error, onRetry } = JSON.parse(event) as LinkOutcome;
  // The id is a slice of the parent's state, which a stored failure would keep in memory.
  const receiver = { id: copyJson(actor.id), actor: actor.number };
  if (error === undefined) return activityDelivery(receiver, 'done', output);
  return { ...activityDelivery(receiver, 'error', error), ...(onRetry && { onRetry }) };
}
