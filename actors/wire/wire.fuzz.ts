/**
 * Decoders get random and damaged input. What one accepts must encode to the same bytes, and it
 * must refuse the rest with its own error.
 */

import { codeOrResult, same } from '../../properties/evidence/searches/components/checks.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import {
  decodeForwardRequest,
  decodeForwardResponse,
  decodeWatchCancellation,
  encodeForwardRequest,
  encodeForwardResponse,
  encodeWatchCancellation,
} from '../transport/forwardFormat.js';
import { ByteReader, ByteWriter } from './bytes.js';
import { decodeMessage, encodeMessage } from './wire.js';

/** Each function decodes a frame, and writes it again. */
const transcoders: ((writer: ByteWriter, bytes: Uint8Array) => void)[] = [
  (writer, bytes) => encodeMessage(writer, decodeMessage(new ByteReader(bytes), 'a')),
  (writer, bytes, it = decodeForwardResponse(bytes)) =>
    encodeForwardResponse(writer, it.id, it.answer),
  (writer, bytes, id = decodeWatchCancellation(bytes)) => {
    if (id !== undefined) return encodeWatchCancellation(writer, id);
    const request = decodeForwardRequest(bytes);
    encodeForwardRequest(writer, request.id, request.term, request);
  },
];

export function playDecoders(dice: Dice): void {
  for (let count = 0; count < 100; count++) {
    // Zeros are valid in every field, and these are the lengths of the frames without a payload.
    const bytes = new Uint8Array(dice.pick([10, 14, 15, 18, 23, 30, 31, 39, 46, 58, 59, 63]));
    bytes.set([1, dice.oneIn(4) ? dice.pick([0, 16, 26, 129, 130]) : dice.between(1, 9)]);
    if (dice.oneIn(2)) bytes[dice.between(0, bytes.length - 1)] = dice.pick([1, 2, 31, 32, 255]);
    const writer = new ByteWriter(1);
    const outcome = codeOrResult(() => dice.pick(transcoders)(writer, bytes)) ?? writer.finish();
    if (outcome !== 'RAFT_WIRE') same('a frame has one meaning', outcome, bytes);
  }
}
