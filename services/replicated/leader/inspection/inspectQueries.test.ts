import { expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { InstanceViews } from '../../reads/instanceViews.js';
import { definitionOf, replicate } from '../../replicate.js';
import { Diagnostics } from '../diagnostics.js';
import { inspect } from './inspectQueries.js';

function setUp(activities: any[] = []) {
  const views = new InstanceViews(definitionOf(replicate({ m: createMachine({}) })));
  const text = '{"status":"active","value":{},"context":{}}';
  for (const address of ['m/a', 'm/b'])
    views.store.change({ address, text, timers: [], activities, release: 1, lastNumber: 0 });
  const read = (query: object): any =>
    inspect(views, new Diagnostics(), query as never, { waitOf() {} } as never).inspected;
  return { views, read };
}

it('a dump ends at 512 KiB with its parked events, and its last page has the free memory', () => {
  const [{ views, read }, room] = [setUp(), { bytes: 1, heapBytes: 2 }];
  views.getRoom = () => room;
  views.store.machinesVersion = 2;
  const dump = (page = 0) => read({ inspect: 'dump', page });
  const parked = { event: { type: '' }, from: 1 };
  parked.event.type = 'x'.repeat(
    512 * 1024 - dump().lines[0].length - JSON.stringify([parked]).length,
  );
  const message = { event: JSON.stringify(parked.event), release: 1 };
  vi.spyOn(views.store.outbox.inboxes, 'of').mockReturnValueOnce([message as never]);
  const first = dump();
  expect([first.lines.length, Object.values(first.parked), first.room]).toEqual([
    1,
    [[parked]],
    undefined,
  ]);
  const last = dump(Number(first.cursor));
  expect([last.lines.length, last.parked, last.room]).toEqual([1, undefined, room]);
});

it('an activity is described with its idempotency key, and 10,000 characters of input', () => {
  const input = 'x'.repeat(9_998);
  const { read } = setUp(
    [input, `${input}x`].map((it, number) => ({
      id: 'a',
      source: 'a',
      uid: 'u',
      number,
      input: it,
    })),
  );
  const [short, long] = read({ inspect: 'describe', machine: 'm', key: 'a' }).activities;
  expect([short.idempotencyKey, short.input, long.input]).toEqual(['u', input, undefined]);
});
