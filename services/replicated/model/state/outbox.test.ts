import { expect, it, onTestFinished } from 'vitest';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { allShardsBut } from '../../testSupport/stores.fixture.js';
import type { Message } from './instance.js';
import type { NumberedMessage } from './outbox.js';
import { createMessage, lengthOf, Outbox, watermarksOf } from './outbox.js';
import { shardOfAddress } from './shardMapping.js';

it('a dropped shard takes only its own parked messages along', () => {
  const outbox = new Outbox();
  for (const to of ['m/a', 'm/b']) outbox.park(createMessage('m/c', to, { type: 'x' }), 0);
  outbox.drop((shard) => shard === shardOfAddress('m/a'));
  expect(outbox.messages().map(({ to }) => to)).toEqual(['m/b']);
});

it('a repeated confirmation removes no other message', () => {
  const outbox = new Outbox();
  for (const from of ['m/a', 'm/b']) outbox.add(createMessage(from, 'm/c', { type: 'x' }), 0);
  const [first] = watermarksOf(outbox.messages());
  for (let n = 0; n < 2; n++) outbox.confirm(first!);
  expect(outbox.messages().map(({ from }) => from)).toEqual(['m/b']);
});

const addresses = ['m/a', 'm/b', 'm/c'];
const [a, b, c] = addresses.map(shardOfAddress) as [number, number, number];
const totalLength = (messages: readonly Message[]): number =>
  messages.reduce((sum, message) => sum + lengthOf(message), 0);

it('an outbox matches a list, and a view of it changes alike without changing it', () => {
  const [dice, outbox] = [new Dice(1), new Outbox()];
  let model: NumberedMessage[] = [];
  const contentsOf = (of: Outbox) => ({
    messages: of.messages().sort((x, y) => x.number - y.number),
    sums: [of.length, of.hash],
    backlog: of.backlog(),
    destinations: new Set(of.destinations()),
    ofA: of.messagesOf('m/a', allShardsBut('m/c'), 2),
    waits: of.hasWaiting(a, b),
  });
  for (let ms = 1; ms < 30; ms++) {
    const message = createMessage(dice.pick(addresses), dice.pick(addresses), ms);
    model.push({ ...message, number: 1_000 * ms });
    const last = dice.oneIn(2) ? [dice.pick(model)] : [];
    model = model.filter(
      (each) =>
        !last.some(
          ({ from, to, number }) => each.from === from && each.to === to && each.number <= number,
        ),
    );
    const [before, rebuilt] = [contentsOf(outbox), new Outbox()];
    for (const each of model) rebuilt.restore(each);
    for (const subject of [new Outbox(outbox), outbox]) {
      expect(contentsOf(subject)).toEqual(before);
      subject.add(message, ms);
      for (const watermark of watermarksOf(last)) subject.confirm(watermark);
      expect(contentsOf(subject)).toEqual({
        messages: model,
        sums: [totalLength(model), rebuilt.hash],
        backlog: { count: model.length, oldestMs: (model[0]?.number ?? Infinity) / 1_000 },
        destinations: new Set(model.map(({ to }) => shardOfAddress(to))),
        ofA: model
          .filter(({ from, to }) => from !== 'm/c' && [from, to].includes('m/a'))
          .slice(0, 2),
        waits: model.some(({ from, to }) => from === 'm/a' && to === 'm/b'),
      });
    }
  }
  expect(outbox.hash).not.toBe(0);
});

function outboxWith(...routes: string[]): Outbox {
  const outbox = new Outbox();
  for (const [from, to] of routes) outbox.add(createMessage(`m/${from}`, `m/${to}`, 0), 0);
  return outbox;
}

it('a full outbox has a reserve for each receiving shard', () => {
  const outbox = outboxWith('ab');
  const { length } = outbox;
  onTestFinished(overrideLimits({ reservedLengthPerShard: length }));
  const view = new Outbox(outbox);
  expect([
    view.isFullFor(b, length + 1),
    view.isFullFor(b, length),
    view.isFullFor(c, length),
  ]).toEqual([false, true, false]);
  outbox.confirm([a, b, 1]);
  expect(outbox.isFullFor(b, 0)).toBe(false);
});

it.each([{ batchCountMax: 2 }, { batchLengthMax: outboxWith('ac', 'ac').length }])(
  'batches end at %j, and channels take turns',
  (overrides) => {
    onTestFinished(overrideLimits(overrides));
    const outbox = outboxWith('cc', 'ac', 'ac', 'ac', 'bc', 'ab');
    const next = () => outbox.batchFor(c, allShardsBut('m/c')).map(({ number }) => number);
    expect(next()).toEqual([2, 3]);
    outbox.confirm([a, c, 3]);
    expect([next(), outbox.destinations()]).toEqual([
      [5, 4],
      [b, c],
    ]);
  },
);

it('a dropped shard takes along what it has sent, and its record of what it has received', () => {
  const outbox = outboxWith('ab', 'ba');
  const messages = outbox.messages();
  for (const message of messages) outbox.markReceived(message);
  expect(() => outbox.markReceived(messages[0]!)).toThrow('MessageAppliedOnce');
  outbox.drop((shard) => shard === a);
  expect([outbox.messages(), outbox.watermarks()]).toEqual([[messages[1]], [[a, b, 1]]]);
  expect(messages.map((message) => new Outbox(outbox).isReceived(message))).toEqual([true, false]);
});

it('parked messages are counted apart, and leave once, also in a view', () => {
  const [outbox, bounces] = [new Outbox(), [1, 2].map((n) => createMessage('m/a', 'm/a', n))];
  for (const bounce of bounces) outbox.park(bounce, 0);
  expect([outbox.length, outbox.parkedLength]).toEqual([0, totalLength(bounces)]);
  expect(
    [true, false].map((isServed) => outbox.messagesOf('m/a', () => isServed, 9).length),
  ).toEqual([2, 0]);
  for (const subject of [new Outbox(outbox), outbox])
    expect([subject.unpark('m/a'), subject.unpark('m/a')]).toEqual([bounces, []]);
  expect(outbox.parkedLength).toBe(0);
});
