/** Reads the stored JSON of a state without parsing its context, which few readers need. */

import {
  JsonText,
  LongString,
  type LongText,
  type RawText,
  rawJson,
} from '../../../../actors/wire/rawJson.js';
import { type PackedState, parseState } from '../packing/packedState.js';
import type { Instance } from './instance.js';
import { labelOf, labelOfInstance } from './instanceIndex.js';
import { type StateText } from './patchedText.js';

export type StateHead = Pick<PackedState, 'status' | 'value'>;

const heads = new Map<string, StateHead>();
const headsMax = 1_024;
/** A longer state is parsed only when one of its fields is read, and encoded when its reply is. */
const parsedLengthMax = 1_024;
const stateFields = [
  ...'status value context output error history order childIds finishedWork'.split(' '),
  ...'actors lastActor invocations shared'.split(' '),
];

/** Returns the status and the value of a state. Equal states share the object: never change it. */
export function headOf(text: StateText): StateHead {
  return headOfLabel(labelOf(text));
}

function headOfLabel(label: string): StateHead {
  let head = heads.get(label);
  if (head !== undefined) return head;
  if (heads.size === headsMax) heads.clear();
  head = parseState(`${label}}`);
  // The key is a copy, because a slice would keep the whole state in memory.
  heads.set(JSON.stringify(head).slice(0, -1), head);
  return head;
}

/** Returns a state for the result of a command. Encoding a long one only copies its text. */
export function resultStateOf(text: StateText): PackedState {
  if (text.length <= parsedLengthMax) return parseState(text.toString());
  return rawJson(rawTextOf(text), stateFields, {});
}

/** Returns a state for a result that is only ever encoded as JSON. It has no readable fields. */
export function unparsedStateOf(text: StateText): PackedState {
  return new JsonText(rawTextOf(text)) as unknown as PackedState;
}

function rawTextOf(text: StateText): RawText {
  const part = replyPartOf(text);
  return typeof part === 'string' ? part : [part];
}

/** Returns a state as a part of a reply, without the space that ends a large one. */
export function replyPartOf(text: StateText): LongText | string {
  const part = text.trimEnd();
  return typeof part === 'string' && part.length > parsedLengthMax ? new LongString(part) : part;
}

/** Like {@link headOf}, but does not build the text of an idle instance. */
export function statusAndValueOf(instance: Instance): StateHead {
  return headOfLabel(labelOfInstance(instance));
}
