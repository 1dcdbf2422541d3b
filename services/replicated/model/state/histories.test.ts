import { expect, it } from 'vitest';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { Histories } from './histories.js';
import { pageIndexOf, shardOfAddress } from './shardMapping.js';

it('histories match lists of lines, and a frozen view never changes', () => {
  const [dice, histories, model] = [new Dice(1), new Histories(), new Map<string, string[]>()];
  const expected = () => new Map([...model].map(([address, lines]) => [address, lines.join('')]));
  for (let round = 0; round < 15; round++) {
    const [frozen, before] = [histories.freeze(), expected()];
    for (const address of dice.list(1, 8, () => dice.pick(['m/a', 'm/b']))) {
      const [line, countMax] = [`${'x'.repeat(dice.between(0, 9))}\n`, dice.pick([1, 3, 3, 3])];
      if (dice.oneIn(8)) {
        model.delete(address);
        histories.delete(address);
      } else if (dice.oneIn(6)) {
        model.set(
          address,
          dice.list(0, 2, () => line),
        );
        histories.set(address, expected().get(address)!);
      } else {
        model.set(address, [...(model.get(address) ?? []), line].slice(-countMax));
        histories.append(address, line, countMax);
      }
    }
    expect([new Map(frozen), histories.get('m/a')]).toEqual([before, expected().get('m/a')]);
    const shards = [...model.keys()].map(shardOfAddress);
    const lengths = [...expected().values()].map((text) => 100 + text.length);
    expect(shards.flatMap((shard) => [...histories.ofShard(shard)])).toEqual([...expected()]);
    expect(shards.map((shard) => histories.lengthOfShard(shard))).toEqual(lengths);
    expect(histories.length).toBe(lengths.reduce((sum, length) => sum + length, 0));
  }
});

it('at the limit, the history that was extended least recently gives way', () => {
  const samePage: string[] = [];
  for (let n = 0; samePage.length < 3; n++)
    if (pageIndexOf(`m/${n}`) === 7) samePage.push(`m/${n}`);
  const histories = new Histories();
  const kept = () => [...histories.freeze()].map(([address]) => samePage.indexOf(address));
  histories.limitTo(204);
  for (const n of [0, 1, 0, 2]) histories.append(samePage[n]!, 'x\n', 1);
  histories.limitTo(204);
  expect(kept()).toEqual([0, 2]);
  histories.limitTo(203);
  expect(kept()).toEqual([2]);
  histories.set(samePage[1]!, 'x'.repeat(500));
  expect(kept()).toEqual([1]);
  histories.limitTo(0);
  histories.set('m/a', 'x\n');
  histories.append('m/b', 'x\n', 1);
  expect([kept(), histories.length]).toEqual([[], 0]);
});

it('lowering the limit drops one history of each page at a time', () => {
  const histories = new Histories();
  for (let n = 0; histories.length < 200; n++)
    if (pageIndexOf(`m/${n}`) === 0) histories.set(`m/${n}`, '');
  histories.limitTo(1);
  expect(histories.length).toBe(100);
});

it('a frozen view keeps a history that was written just before it', () => {
  const histories = new Histories();
  histories.append('m/a', 'old\n', 1);
  const frozen = histories.freeze();
  histories.append('m/a', 'new\n', 1);
  expect([...frozen]).toEqual([['m/a', 'old\n']]);
});
