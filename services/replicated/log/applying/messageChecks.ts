/**
 * Decides when a message meets the schema of its event. Usually the message's own step checks it. A
 * message that goes into an inbox, becomes a dead letter or returns to its sender is checked at
 * that moment, and continues as the schema's output. So a later deploy cannot make it invalid.
 *
 * Invariant: a step gets the output of at most one schema, and no event that a schema has refused.
 */
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import type { Packed } from '../../model/packing/pack.js';
import { type Message, parseAddress } from '../../model/state/instance.js';
import { seedOf } from '../../sandbox/stepContext.js';
import { isNotice } from '../../step/messages/links.js';
import type { CoreParts } from './timers.js';

/** A stored message without a verdict has arrived while its machine had no schemas. */
export function needsCheck({ isAccepted, atMs, isDeadLetter }: Message): boolean {
  return !(isAccepted ?? (atMs !== undefined || isDeadLetter));
}

/** Adds the leader's verdict. A message that it has not accepted is checked again by its step. */
export function withVerdict({ context, steps }: CoreParts, message: Message): Message {
  const { store, logTimeMs, code } = context;
  const { to: address, release: from } = message;
  const chart = store.charts?.machines.get(parseAddress(address).machine);
  if (chart?.checksEvents !== true || isNotice(message)) return message;
  if (!needsCheck(message)) return { ...message, isAccepted: true };
  const [event, seed] = [JSON.parse(message.event) as Packed, seedOf(logTimeMs, address) >>> 0];
  const step = { address, event, seed, base: undefined, lastNumber: store.lastNumber };
  try {
    const output = steps.run(step, () => code.acceptEvent(step, from));
    const replaced = output !== null && { event: output, release: store.machinesVersion };
    return { ...message, ...replaced, isAccepted: true };
  } catch (thrown) {
    if (thrown instanceof CannotApply) throw thrown;
    return { ...message, isAccepted: false };
  }
}
