import { expect, it } from 'vitest';
import { createMessage, Outbox, watermarksOf } from './outbox.js';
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
