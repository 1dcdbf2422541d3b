import { expect, expectTypeOf, it } from 'vitest';
import { createActor, createMachine, type OutputFrom, setup, toPromise } from 'xstate';
import { replicate } from '../../replicate.js';
import { ask } from './ask.js';
import type { WithReply } from './reply.js';

const take = { type: 'take' } as const;

it.each<[unknown[], string]>([
  [['a/b', 'k', take], 'the name that a machine has'],
  [['slot', '', take], 'the key must be'],
  [['slot', undefined, take], 'the key must be'],
  [['slot', 'k', 'take'], 'the event must be'],
  [['slot', 'k', take, { droppable: true }], 'has no options'],
])('ask refuses the arguments %j', (args, message) => {
  expect(() => Reflect.apply(ask, undefined, args)).toThrow(message);
});

it('ask rejects outside a cluster', async () => {
  const actor = createActor(ask('slot', 'k', take));
  const outcome = toPromise(actor);
  actor.start();
  await expect(outcome).rejects.toThrow("ask('slot') runs only in a cluster");
});

it('replicate refuses an unknown receiver, and a migration of the input of an ask', () => {
  const m = createMachine({ invoke: { id: 'take', src: ask('slot', 'k', take) } });
  expect(() => replicate({ m })).toThrow("ask('slot') names an unknown machine");
  const migratePayloads = { m: { actors: { take: { input: String } } } };
  expect(() =>
    replicate({ m, slot: createMachine({}) }, { version: 2, migratePayloads } as never),
  ).toThrow('use migratePayloads.slot.events');
});

it('the type of the receiver gives the types of the event and the reply', () => {
  type Events = ({ type: 'take'; by: string } & WithReply<number>) | { type: 'free' };
  const slot = setup({ types: { events: {} as Events } }).createMachine({});
  const typed = ask<typeof slot, 'take'>('slot', 'k', ({ self }) => ({ ...take, by: self.id }));
  expectTypeOf<OutputFrom<typeof typed>>().toEqualTypeOf<number>();
  const untyped = ask('slot', ({ context }) => context.slot, { type: 'take', by: 7 });
  expectTypeOf<OutputFrom<typeof untyped>>().toBeUnknown();
  // @ts-expect-error: `by` is missing
  ask<typeof slot, 'take'>('slot', 'k', take);
  // @ts-expect-error: the slot has no such event
  ask<typeof slot>('slot', 'k', { type: 'sell' });
  const booking = setup({ actors: { typed } }).createMachine({ invoke: { src: 'typed' } });
  expect(() => replicate({ booking, slot })).not.toThrow();
});
