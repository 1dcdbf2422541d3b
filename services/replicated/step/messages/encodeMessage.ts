/** Validates and encodes the messages that a step has emitted. */
import type { EventObject } from 'xstate';
import { pack } from '../../model/packing/pack.js';
import { Rejection } from '../../model/rejection.js';
import { addressOf, type Message } from '../../model/state/instance.js';
import { resolveAddress, unpackEvent } from '../../model/state/instanceCommand.js';
import { createMessage, messageLimits } from '../../model/state/outbox.js';
import type { Catalog } from '../../model/state/storedCharts.js';
import { storedNameOf } from '../machineVersions.js';
import { type MessageEvent, messageType } from './sendToInstance.js';

export function isMessageEvent(event: EventObject): event is MessageEvent {
  return event.type === messageType;
}

/** Throws if the receiver or the event is invalid, or if the event is too large. */
export function encodeMessage(from: string, sent: MessageEvent, catalog: Catalog): Message {
  const to = receiverOf(sent, catalog);
  const event = pack(sent.event, 'the event of a message');
  const isStart = sent.link?.kind === 'start';
  if (!isStart) unpackEvent({ event });
  const message = createMessage(from, to, event);
  const [{ length }, { eventLengthMax }] = [message.event, messageLimits];
  if (length <= eventLengthMax) return message;
  const subject = isStart ? `the input of ${to}` : 'a message';
  const problem = `${subject} has ${length} characters; the limit is ${eventLengthMax}`;
  throw new Rejection('tooLarge', problem);
}

function receiverOf({ machine: name, key, link }: MessageEvent, catalog: Catalog): string {
  // A deploy may have removed the machine of a child that has ended.
  if (link !== undefined && link.kind !== 'start' && link.kind !== 'ask')
    return addressOf(name, key);
  const target = { machine: link === undefined ? storedNameOf(catalog, name) : name, key };
  return addressOf(resolveAddress(target, catalog.machines, 'invalid').machine.name, key);
}
