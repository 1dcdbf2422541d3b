/** Faults that affect single messages: loss, duplication and corruption. */
import { ByteReader } from '../../actors/wire/bytes.js';
import { decodeMessage } from '../../actors/wire/wire.js';
import { WireError } from '../../actors/wire/wireError.js';
import { draw, happens, purposes } from '../chance.js';
import type { ConnectionMessage } from '../network/activeFaults.js';
import type { Fault } from './fault.js';
import type { FaultContext, FaultRules } from './onset.js';

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

export const loss: FaultRules<Of<'loss'>> = {
  ids: ['N1'],
  expected: 'masked',
  mattersWhen: 'a message was lost, or a connection broke',
  begin: ({ fault: { percent }, weather: activeFaults, seed, mattered }) =>
    activeFaults.add({
      impairs: allLinks,
      touches: (message) => {
        const { link, number } = message;
        message.isLost = happens(percent, draw(seed, purposes.loss, link, number));
        return message.isLost;
      },
      strains: (message) => maybeBreak(message, percent),
      mattered,
    }),
};

export const lossOf: FaultRules<Of<'lossOf'>> = {
  ids: ['N16', 'S3', 'M6'],
  expected: 'masked',
  mattersWhen: 'a message was lost',
  begin: ({ fault: { type, percent }, weather: activeFaults, seed, mattered }) =>
    activeFaults.add({
      impairs: allLinks,
      touches: (message) => {
        const { link, number } = message;
        message.isLost =
          message.type === type && happens(percent, draw(seed, purposes.loss, link, number));
        return message.isLost;
      },
      mattered,
    }),
};

export const duplication: FaultRules<Of<'duplication'>> = {
  ids: ['N2', 'K2', 'S3'],
  expected: 'masked',
  mattersWhen: 'a message was delivered twice',
  begin: (context) => addDuplication(context, context.fault.percent, purposes.duplicate, 64),
};

export const replay: FaultRules<Of<'replay'>> = {
  ids: ['N2', 'N19', 'S4'],
  expected: 'masked',
  mattersWhen: 'a message was delivered again',
  begin: (context) =>
    addDuplication(context, context.fault.percent, purposes.replay, context.fault.maxMs),
};

/** Delivers a percentage of all messages a second time, up to `maxMs` later. */
function addDuplication(
  { weather: activeFaults, seed, mattered }: FaultContext,
  percent: number,
  purpose: number,
  maxMs: number,
) {
  return activeFaults.add({
    touches: ({ link, number, copies }) => {
      const drawn = draw(seed, purpose, link, number);
      if (!happens(percent, drawn)) return false;
      copies.push({ laterMs: 1 + ((drawn >>> 16) % maxMs), arrived: mattered });
      return false;
    },
    mattered,
  });
}

/**
 * Frames need no checksum of their own: TCP retransmits damaged packets, and TLS or the decoder
 * closes the connection. A damaged message is therefore dropped. Deliberate tampering is not
 * modelled.
 */
export const corruption: FaultRules<Of<'corruption'>> = {
  ids: ['N17'],
  expected: 'masked',
  mattersWhen: 'a damaged message was dropped, or a connection broke',
  begin: ({ fault: { percent }, weather: activeFaults, seed, mattered }) =>
    activeFaults.add({
      impairs: allLinks,
      touches: (message) => {
        const { link, number, bytes } = message;
        const drawn = draw(seed, purposes.corruption, link, number);
        if (!happens(percent, drawn)) return false;
        assertDecodesSafely(corruptedCopy(bytes, drawn >>> 8));
        message.isLost = true;
        return true;
      },
      strains: (message) => maybeBreak(message, percent),
      mattered,
    }),
};

/** Returns a copy that is truncated or has one bit flipped. */
export function corruptedCopy(bytes: Uint8Array, drawn: number): Uint8Array {
  const offset = (drawn >>> 4) % bytes.length;
  if (drawn % 2 === 0) return bytes.slice(0, offset);
  const copy = bytes.slice();
  copy[offset]! ^= 1 << ((drawn >>> 1) % 8);
  return copy;
}

/** Checks that the decoder throws nothing but a `WireError` for these bytes. */
function assertDecodesSafely(bytes: Uint8Array): void {
  try {
    decodeMessage(new ByteReader(bytes), 'somebody');
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
}

/** Connections retransmit lost packets, so they break at only an eighth of the loss rate. */
function maybeBreak(message: ConnectionMessage, percent: number): boolean {
  if (message.isBroken) return false;
  message.isBroken = happens(percent / 8, message.drawn);
  return message.isBroken;
}

function allLinks(): boolean {
  return true;
}
