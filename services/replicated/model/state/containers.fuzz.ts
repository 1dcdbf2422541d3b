/**
 * The containers of a store, at sizes at which they split, compact and evict: text segments, sorted
 * addresses, the counts by state and the queue of recent states. Each must match a map.
 */

import { decoder } from '../../../../actors/wire/utf8.js';
import {
  around,
  interleave,
  sumOf,
  times,
} from '../../../../properties/evidence/searches/components/draws.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { emptyStore, put, stateJson } from '../../testSupport/stores.fixture.js';
import { SortedAddresses } from './instanceIndex.js';
import { readText, type StoredText, TextSegments, utf8Of } from './textSegments.js';

function playSegments(dice: Dice): void {
  const [segments, texts, live] = [
    new TextSegments(),
    new Map<StoredText, string>(),
    [] as StoredText[],
  ];
  const isLarge = dice.oneIn(8);
  const add = (): void => {
    const length = isLarge ? around(dice, 65_536) : dice.pick([1_024, dice.between(5, 1_024)]);
    const text = `${dice.pick(['', '', '', '', '"', '€', '\ud800'])}${texts.size}`.padEnd(
      length,
      'x',
    );
    live.push(segments.add(text));
    texts.set(live.at(-1)!, text);
  };
  const release = (): void => {
    for (const it of live.splice(dice.between(0, live.length), 1))
      segments.release(it, dice.oneIn(2));
  };
  const verify = (): void => {
    checkEqual(
      'the live bytes',
      segments.liveBytes,
      sumOf(live, (it) => it.byteLength),
    );
    check(
      segments.gapBytes >= 0 &&
        segments.gapBytes <= segments.liveBytes / 8 + (isLarge ? 2 ** 21 : 2 ** 15),
      'gaps are not reclaimed',
    );
  };
  times(40, add);
  interleave(dice, 200, [add, release], verify);
  for (const [stored, text] of texts) {
    const bytes = utf8Of(stored);
    check(
      readText(stored) === text && (!bytes || decoder.decode(bytes) === text),
      'a stored text has changed',
    );
  }
}

function playAddresses(dice: Dice): void {
  const [sorted, model] = [new SortedAddresses(), new Set<string>()];
  for (let round = 0; round < 6; round++) {
    const [first, isAdding] = [dice.between(1_000, 1_700), round === 0 || dice.oneIn(2)];
    for (const address of dice.list(300, 900, (n) => `${first + n}`)) {
      if (isAdding && !model.has(address)) sorted.add(address);
      if (isAdding) model.add(address);
      else if (model.delete(address)) sorted.remove(address);
    }
    const from = `${dice.between(1_000, 2_000)}`;
    if (dice.oneIn(2))
      checkEqual(
        'the sorted addresses',
        [...sorted.from(from)].join(),
        [...model]
          .filter((it) => it >= from)
          .sort()
          .join(),
      );
  }
}

function playChurn(dice: Dice): void {
  const [store, model] = [emptyStore(), new Map<string, string>()];
  store.idle.lengthMax = dice.pick([0, 500]);
  for (const step of times(dice.oneIn(8) ? 11_000 : 1_200, String)) {
    const [address, text] = [`m/${dice.between(0, 99)}`, stateJson('x'.repeat(100), step)];
    model.set(address, put(store, address, { text }).text);
  }
  for (const [address, text] of model) checkEqual('a state', store.get(address)!.text, text);
  checkEqual(
    'the counts by state',
    store.index.buckets().map((it) => it.count),
    times(model.size, () => 1),
  );
  checkEqual(
    'the memory of states',
    store.idle.bytes,
    sumOf(model.values(), (it) => it.length),
  );
}

export function playContainers(dice: Dice): void {
  (dice.oneIn(20) ? playChurn : dice.pick([playSegments, playAddresses]))(dice);
}
