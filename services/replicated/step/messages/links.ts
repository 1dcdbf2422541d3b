/**
 * Links: an instance supervises another through messages in the outbox.
 *
 * A link has an id that no other invocation shares. The parent keeps it in the actor that stands
 * for the child, and the child in its field `parent`. Each message carries the id, so none reaches
 * a later instance with the same key. A parent that is restored from a backup makes the same id
 * again (`state/invocationKey.ts`).
 *
 * | message   | to     | sent when                                                    |
 * | --------- | ------ | ------------------------------------------------------------ |
 * | `start`   | child  | the parent starts the actor                                  |
 * | `event`   | child  | the parent sends to the actor                                |
 * | `cancel`  | child  | the parent stops the actor, or is forgotten                  |
 * | `outcome` | parent | the child ends, fails, is forgotten, or cannot start         |
 *
 * An ask is a link with only two messages; see `questions.ts`.
 *
 * `applying/linkDelivery.ts` applies them. Invariant: the first outcome that a parent handles
 * ends its actor.
 *
 * A child whose chart names `@cancelled` receives a cancellation as that event. Any other child is
 * stopped, as in XState, and is then finished in its current state, without an output. Only a
 * spawned child whose parent has reached its end runs on, such as a mail of the parent's last step.
 *
 * A cancellation can cross the child's output. The parent then finds no running actor for that
 * output, and receives it as `@lateOutput`. If no transition takes that, it becomes a dead letter.
 *
 * Any other outcome that the parent does not await is an ignored event in its history. One `retry`
 * of a parent counts for all children that have failed so far, and repeats a failed start with its
 * original key and input. A child that one step both creates and stops never starts. One that is
 * spawned in the parent's last step starts, and is cancelled. If `migrate` ends a child, the parent
 * gets the `output` that it returns, and any end other than `done` is a failure.
 */
import type { AnyEventObject, AnyStateNode } from 'xstate';
import { creatorOf, type LinkDefinition } from '../../../../machines/xstate/replicatedParts.js';
import { limits } from '../../model/limits.js';
import { type Packed, pack, unpack } from '../../model/packing/pack.js';
import { withActors, withErrors } from '../../model/packing/packExtensions.js';
import {
  type Link,
  type PackedActor,
  type PackedState,
  sessionIdOf,
} from '../../model/packing/packedState.js';
import { Rejection } from '../../model/rejection.js';
import {
  addressOf,
  digestOf,
  formatDigest,
  type InstanceFailure,
  type Message,
  parseAddress,
} from '../../model/state/instance.js';
import { running } from '../../sandbox/stepContext.js';
import { type MessageEvent, messageType } from './sendToInstance.js';

/** The event of an `outcome` message. */
export interface LinkOutcome extends Pick<InstanceFailure, 'onRetry'> {
  readonly type: string;
  readonly output?: Packed | undefined;
  readonly error?: Packed;
}

interface Invocation {
  readonly parentAddress: string;
  readonly actorNumber: number;
  readonly input: unknown;
  /** The digest of `invocationKey.ts`. Absent below feature level 10. */
  readonly digest?: string | undefined;
}

/** A generated key begins with the parent's key, unless that is longer than this. */
const inheritedKeyLengthMax = 200;

/** Names the child of an invocation. Call it during the step, with the stored name of `machine`. */
export function createLink(definition: LinkDefinition, invocation: Invocation): Link {
  const { machine, key: given, question } = definition;
  const { parentAddress, actorNumber, input } = invocation;
  const { at, seed } = running.step!.context;
  const id =
    invocation.digest ?? formatDigest(digestOf(parentAddress, ` ${at} ${seed} ${actorNumber}`));
  const parentKey = parseAddress(parentAddress).key;
  const generated = parentKey.length > inheritedKeyLengthMax ? id : `${parentKey}-${id}`;
  const key: unknown =
    typeof given === 'function' ? given({ input, parentKey }) : (given ?? generated);
  if (typeof key === 'string' && key !== '' && key.length <= limits.keyLengthMax)
    return { address: addressOf(machine, key), id, ...(question && { isAsk: true }) };
  const actual = typeof key === 'string' ? `has ${key.length}` : `is of type ${typeof key}`;
  const rule = `a string of 1 to ${limits.keyLengthMax} characters`;
  throw new Rejection(
    'invalid',
    `the key of ${creatorOf(definition)}('${machine}') must be ${rule}, but ${actual}`,
  );
}

/** Returns what a step emits to send a message to its child, or to ask. */
export function messageToChild(
  { address, id }: Link,
  kind: 'start' | 'event' | 'cancel' | 'ask',
  event: AnyEventObject,
): MessageEvent {
  return { type: messageType, ...parseAddress(address), event, link: { kind, id } };
}

export const cancellation = { type: '@cancelled' } as const;

/** Takes the place of a cancellation if the child's chart does not name that. */
export const stopEvent = { type: 'xstate.replicated.stop' } as const;

export function cancellationOf(link: Link, outlivesParent = false): MessageEvent {
  const message = messageToChild(link, 'cancel', cancellation);
  return outlivesParent ? { ...message, outlivesParent } : message;
}

/** Whether a state that can be left invokes a child. A final state does not count. */
export function isInvokedIn(node: AnyStateNode, child: Pick<PackedActor, 'id' | 'src'>): boolean {
  if (node.type === 'final') return false;
  return (
    node.invoke.some(({ id, src }) => id === child.id && src === child.src) ||
    Object.values(node.states).some((state) => isInvokedIn(state, child))
  );
}

/** Returns the actors that wait for an outcome. */
export function linkedActorsOf({
  actors = [],
}: Pick<PackedState, 'actors'>): readonly PackedActor[] {
  return actors.filter(({ link, hasEnded }) => link !== undefined && hasEnded !== true);
}

/** Whether an actor stands for a child instance. Only those take events and cancellations. */
export function isChildLink(link: Link | undefined): link is Link {
  return link !== undefined && link.isAsk !== true;
}

/** Returns the messages for the children that a change outside a step has stopped. */
export function cancellationsBetween(before: PackedState, after?: PackedState): MessageEvent[] {
  const kept = new Set(after && linkedActorsOf(after).map(({ number }) => number));
  return linkedActorsOf(before).flatMap((it) =>
    kept.has(it.number) || !isChildLink(it.link) ? [] : cancellationOf(it.link),
  );
}

/** Returns the messages for the children of an instance that a deploy has ended. */
export function cancellationsAtEnd(before: PackedState, root: AnyStateNode): MessageEvent[] {
  return linkedActorsOf(before).flatMap((it) =>
    isChildLink(it.link) ? cancellationOf(it.link, it.parent === 0 && !isInvokedIn(root, it)) : [],
  );
}

/** An actor's number would mean another actor in the parent. */
const withActorIds = withActors(
  () => undefined,
  (number) => ({ sessionId: sessionIdOf(number) }),
  withErrors,
);

export function successOf(child: string, { output }: PackedState): LinkOutcome {
  const type = `xstate.done.actor.${child}`;
  return { type, output: pack(unpack(output, 'output', withActorIds), 'output', withErrors) };
}

/** Whether a message tells of a fact. It then waits for a failed receiver, and never returns. */
export function isNotice({ isBounce, link }: Message): boolean {
  return isBounce === true || link?.kind === 'cancel' || link?.kind === 'outcome';
}

/** Whether a group of release 0.5.0 would misread a message. */
export function isExtended({ link, create }: Pick<Message, 'link' | 'create'>): boolean {
  return link !== undefined || create === false;
}
