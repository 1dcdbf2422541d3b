/**
 * Patched Text Reads the Same: a patched text, and a store that holds such texts, must match
 * strings that get the same patches.
 */

import { DeferredAnswer, SessionTable } from '../../../../actors/applying/sessions.js';
import {
  DeferredBytes,
  encodeDeferred,
  stringifyWithRawJson,
} from '../../../../actors/wire/rawJson.js';
import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import {
  interleave,
  sumOf,
  times,
} from '../../../../properties/evidence/searches/components/draws.js';
import { checkBookkeeping } from '../../../../testSupport/actorProbes/storeChecks.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { checkEqual, demand } from '../../../../testSupport/runs/programChecks.js';
import { BatchResultBuilder, changeResultOf } from '../../log/applying/batchResult.js';
import { InstancesSnapshotReader, writeInstancesSnapshot } from '../../log/instancesSnapshot.js';
import { decodeStep, recordStep } from '../../log/results/loggedStep.js';
import { SpeculativeStore } from '../../log/results/speculativeStore.js';
import { exportShards, importShards } from '../../log/sharding/shardTransfer.js';
import { emptyStore, put, stateJson } from '../../testSupport/stores.fixture.js';
import { copyJson, type Packed } from '../packing/pack.js';
import { PackedInput } from '../packing/packedInput.js';
import { applyPatch, createPatch, type TextPatch } from '../packing/textPatch.js';
import type { Draft } from '../stepResult.js';
import { storedFieldOf } from './fieldIndex.js';
import { type Instance, textHashOf, withLargeMark } from './instance.js';
import { labelOf } from './instanceIndex.js';
import type { InstanceStore } from './instanceStore.js';
import {
  copyWith,
  PatchedText,
  patchedOf,
  patchSettings,
  patchText,
  type StateText,
  withText,
} from './patchedText.js';
import { pickFields } from './pickFields.js';
import { shardCount } from './shardMapping.js';

const law = 'Patched Text Reads the Same';

/** Unlike `checkEqual`, it does not print long texts. */
function checkSame(what: string, actual: unknown, expected: unknown): void {
  demand(law, actual === expected, () => `${what} differs`);
}

const asciiPieces = ['x', 'abcdefghij', ' ', '"', '\\', '},{', '],"', '[', '\n'];
const widePieces = [...asciiPieces, 'é', '€', '😀', '😀😀😀', '\ufeff'];
const loneSurrogates = ['\ud83d', '\ude00'];

const wellFormed = (text: string): string => text.replaceAll(/\p{Surrogate}/gu, '?');

function drawText(dice: Dice, pieces: readonly string[], countMax: number): string {
  const drawRun = (): string => dice.pick(pieces).repeat(dice.pick([1, 1, 1, 40]));
  return dice.list(0, countMax, drawRun).join('');
}

function checkText(dice: Dice, text: StateText, expected: string): void {
  checkSame('the length', text.length, expected.length);
  checkSame('the text', text.toString(), expected);
  const from = dice.between(-9, expected.length);
  const to = from + dice.between(-1, dice.pick([3, 300, expected.length]));
  checkSame('a range', text.slice(from, to), expected.slice(from, to));
  checkSame('the label', labelOf(text), labelOf(expected));
  const hashOf = (it: StateText): string => textHashOf(withText({}, it) as Instance);
  checkSame('the hash', hashOf(text), hashOf(expected));
  if (typeof text === 'string') return;
  checkSame('the UTF-8', Buffer.compare(text.transientUtf8(), encoder.encode(expected)), 0);
  checkSame('the trimmed text', text.trimEnd().toString(), expected.trimEnd());
  demand(law, text.overheadBytes < 1_500 + text.byteLength / 4, () => 'a text wastes memory');
}

/** Patches that no step would log: they cut anywhere, and repeat or reorder ranges. */
function playTexts(dice: Dice): void {
  const pieces = dice.pick([asciiPieces, widePieces]);
  const literals = dice.oneIn(4) ? [...pieces, ...loneSurrogates] : pieces;
  let expected = drawText(dice, pieces, 40).padEnd(dice.pick([2_100, 17_000]), dice.pick(pieces));
  let text = PatchedText.of(wellFormed(expected));
  expected = text.toString();
  const versions: [StateText, string][] = [];
  for (let round = 0; round < 30; round++) {
    const { length } = expected;
    const cut = dice.pick([0, length, ...times(4, () => dice.between(0, length))]);
    const other = dice.between(0, length);
    const removed = dice.pick([0, 0, 1, 2, 9, 500]);
    const middle = dice.oneIn(4) ? [other, other + 50] : [drawText(dice, literals, 2)];
    let patch: TextPatch = [0, cut, ...middle, cut + removed, length];
    const after = applyPatch(expected, patch);
    // Most runs return to a text that UTF-8 can hold.
    if (!after.isWellFormed() && !dice.oneIn(4)) patch = createPatch(expected, wellFormed(after));
    [text, expected] = [patchText(text, patch), applyPatch(expected, patch)];
    checkText(dice, text, expected);
    versions.push([text, expected]);
  }
  checkText(dice, ...dice.pick(versions));
}

const fieldNames = ['a', 'b', 'é"', '__proto__', '$date', 'lines'];
const indexedPaths = ['a', 'b.a', 'é"', 'b.__proto__', 'lines.0', 'lines.length'];

function drawValue(dice: Dice, depth = 0): unknown {
  if (depth > 1 || dice.oneIn(2))
    return dice.pick([null, dice.between(0, 99), drawText(dice, [...widePieces, '\ud800'], 6)]);
  const values = dice.list(0, 4, () => drawValue(dice, depth + 1));
  if (dice.oneIn(3)) return values;
  return Object.fromEntries(values.map((value) => [dice.pick(fieldNames), value]));
}

/** Changes a field, a line or the state. */
function drawNextText(dice: Dice, text: string): string {
  const state = JSON.parse(text) as { value: unknown; context: { lines: unknown[] } };
  const { lines } = state.context;
  if (dice.oneIn(8)) state.value = dice.pick(['a', 'b', { ['long'.repeat(30)]: 'a' }]);
  else if (dice.oneIn(2))
    lines.splice(dice.between(0, lines.length), dice.pick([0, 1, 9]), drawValue(dice));
  else Object.assign(state.context, { [dice.pick(['a', 'b', 'é"'])]: drawValue(dice) });
  return dice.oneIn(20) ? JSON.stringify(state) : withLargeMark(JSON.stringify(state), 0);
}

function indexedStore(): InstanceStore {
  const store = emptyStore();
  store.indexFields(new Map([['m', indexedPaths]]));
  return store;
}

function checkFields(dice: Dice, instance: Instance): void {
  const text = patchedOf(instance);
  if (text === undefined) return;
  const paths = dice.subset(1, 3, indexedPaths);
  const fieldsOf = ({ context }: any): string =>
    JSON.stringify(paths.map((path) => storedFieldOf(context, path)));
  const picked = pickFields(
    text,
    paths.map((path) => ['context', ...path.split('.')]),
  );
  checkSame('a picked field', fieldsOf(picked), fieldsOf(JSON.parse(instance.text)));
}

/** The session table must count and keep the bytes that a server with strings would. */
function checkReply(dice: Dice, store: InstanceStore, draft: Draft): void {
  const [replyJson, isBatch] = [drawText(dice, widePieces, 2), dice.oneIn(2)];
  const replyOf = (it: Draft): object => {
    if (!isBatch) return changeResultOf(it, store, 2, 3);
    const batch = new BatchResultBuilder(2, 3);
    batch.addChange(it, store);
    batch.add({ error: replyJson });
    batch.addChange(it, store);
    return batch.finish();
  };
  const expected = encoder.encode(stringifyWithRawJson(replyOf({ ...draft, replyJson })));
  const bytes = encodeDeferred(replyOf(copyWith(draft, { replyJson })));
  checkSame('a deferral', bytes instanceof DeferredBytes, draft.text.trimEnd().length > 1_024);
  if (!(bytes instanceof DeferredBytes)) return;
  const [actual, plain] = [new DeferredAnswer(2, bytes), { threw: false, bytes: expected }].map(
    (answer) => {
      const sessions = new SessionTable();
      sessions.open({ index: 1, stampMs: 0 });
      sessions.cacheResult({ index: 2, sessionId: 1, sequence: 1 }, answer);
      const [cached, sizeBefore] = [sessions.freeze()[0]!.answers.get(1)!, sessions.answerBytes];
      sessions.eraseResults(2);
      return `${sizeBefore} ${sessions.answerBytes} ${decoder.decode(cached.bytes)}`;
    },
  );
  checkSame('a cached reply', actual, plain);
}

function snapshotOf(store: InstanceStore): Buffer {
  return Buffer.concat([...writeInstancesSnapshot(store.freeze())]);
}

/** Returns the text that a follower gets from the logged start of an instance with this input. */
function firstTextViaLog(text: string, input: unknown): string {
  const base = { address: 'm/a', text: '', timers: [], activities: [], release: 1 };
  const step = { address: base.address, event: null, seed: 0, base, lastNumber: 0 };
  const start = { ...step, input: new PackedInput(input as Packed, 1) };
  const value = { ...base, text, lastNumber: 0, isChanged: true, handled: true, emitted: [] };
  const { logged } = recordStep(start, { hasThrown: false, value });
  return (decodeStep(start, copyJson(logged)).value as Draft).text;
}

/** A leader and a follower apply logged steps. The model gets each state as a string. */
function playStores(dice: Dice): void {
  const [leader, model, addresses] = [indexedStore(), indexedStore(), ['m/a', 'm/b', 'm/c']];
  let follower = indexedStore();
  leader.idle.lengthMax = dice.pick([0, 2_500, 1e6]);
  const create = (address: string): void => {
    const lines = times(dice.pick([15, 60]), () => drawValue(dice));
    const text = withLargeMark(stateJson({ b: 1, lines, a: 1 }), 0);
    for (const store of [leader, model]) put(store, address, { text });
    put(follower, address, { text: firstTextViaLog(text, dice.pick([{ lines }, lines.slice(3)])) });
  };
  const step = (): void => {
    const address = dice.pick(addresses);
    const text = drawNextText(dice, model.get(address)!.text);
    const stepOf = (store: InstanceStore) => {
      return { address, event: null, seed: 0, base: store.get(address), lastNumber: 0 };
    };
    const fields = { text, lastNumber: 0, isChanged: true, handled: true, emitted: [] };
    const value = { ...leader.get(address), ...fields };
    const view = new SpeculativeStore(leader);
    const recorded = recordStep(stepOf(view), { hasThrown: false, value });
    const speculated = view.change(recorded.value as Draft);
    if (dice.oneIn(4)) return;
    const draft = decodeStep(stepOf(follower), recorded.logged).value as Draft;
    checkFields(dice, leader.change(recorded.value as Draft, undefined, speculated));
    checkFields(dice, follower.change(draft));
    checkReply(dice, follower, draft);
    put(model, address, { text });
  };
  const recreate = (): void => {
    const address = dice.pick(addresses);
    for (const store of [leader, follower, model]) store.remove(store.get(address)!);
    create(address);
  };
  const restore = (): void => {
    const snapshot = snapshotOf(leader);
    checkSame('a snapshot', Buffer.compare(snapshot, snapshotOf(model)), 0);
    const code = { hasMachine: () => true, newest: { indexes: leader.fieldIndex!.fields } };
    const reader = new InstancesSnapshotReader(code as never, (it) => void (follower = it));
    reader.push(snapshot);
    reader.finish();
  };
  const move = (): void => {
    const [shards, target] = [{ first: 0, last: shardCount - 1 }, emptyStore()];
    const { piece } = exportShards(follower, 1, { shards, from: undefined, bytesMax: Infinity });
    importShards(target, piece, 1);
    for (const address of addresses)
      checkSame('a moved state', target.get(address)!.text, model.get(address)!.text);
  };
  const contentOf = (store: InstanceStore): unknown[] => {
    const states = model.index.buckets();
    const positions = indexedPaths.map((path) => [
      ...store.fieldIndex!.positions(states, path, [['', '\uffff']]),
    ]);
    return [store.digest, store.finishedBytes, store.fieldIndex!.bytes, positions];
  };
  for (const address of addresses) create(address);
  interleave(dice, 25, [...times(12, () => step), recreate, restore, move], () => {
    for (const store of [leader, follower]) {
      checkEqual('a store', contentOf(store), contentOf(model), law);
      const texts = addresses.map((address) => patchedOf(store.get(address)));
      const overheadBytes = sumOf(texts, (text) => text?.overheadBytes ?? 0);
      checkSame('the counted overhead', store.idle.heapBytes, overheadBytes);
      demand(law, overheadBytes <= store.idle.lengthMax, () => 'the overhead exceeds its limit');
    }
  });
  checkEqual('a fault', checkBookkeeping(leader) ?? checkBookkeeping(follower), undefined, law);
  for (const address of addresses) leader.remove(leader.get(address)!);
  checkSame('the memory of an empty store', leader.heldBytes, 0);
}

export function playPatchedTexts(dice: Dice): void {
  const { lengthMin } = patchSettings;
  patchSettings.lengthMin = 2_048;
  try {
    dice.pick([playTexts, playStores])(dice);
  } finally {
    patchSettings.lengthMin = lengthMin;
  }
}
