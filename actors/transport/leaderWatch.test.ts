import { expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { encodeReport } from '../membersFormat.js';
import type { Address } from './address.js';
import { LeaderWatch } from './leaderWatch.js';
import { type ResponseCallback, transportResponses } from './pendingRequests.js';
import { ServerAddresses } from './serverAddresses.js';

/** Starts a watch at `a`. The servers advertise port 1, so another `port` is that of a proxy. */
function start(seeds = ['a', 'b', 'c'], port = 1) {
  const [clock, polls] = [new ManualClock(), new Map<string, ResponseCallback>()];
  const open = ({ host }: Address) => ({
    isEstablished: true,
    isEnded: false,
    pendingCount: 0,
    watchCount: 0,
    request: (_: unknown, respond: ResponseCallback) => void polls.set(host, respond),
    close: () => void polls.delete(host),
  });
  const address = { host: 'a', port };
  const addresses = new ServerAddresses(
    seeds.map((host) => ({ host, port })),
    0,
  );
  const stream = open(address);
  const watch = new LeaderWatch({
    clock,
    addresses,
    stream,
    address,
    report: undefined,
    openWitness: open,
    onReport() {},
  });
  const members = ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:1`, role: 'voter' }));
  /** Without a term, the server has an earlier release. */
  const report = (serverId: string, leaderId: string, term?: number, silent: string[] = []) => {
    const polled = term !== undefined && { serverId, leadership: { term, silent } };
    const bytes = encodeReport({ members, leaderId, ...polled } as never);
    polls.get(serverId)!({ type: 'done', index: 1, bytes });
  };
  return { clock, watch, stream, polls, report, connected: () => [...polls.keys()].join('') };
}

it.each([
  [false, 'b'],
  [true, 'ab'],
])('leaves a deposed leader unless it confirms its successor (%s)', (confirms, expected) => {
  const { clock, report, connected } = start();
  report('a', 'a', 1);
  report('b', 'b', 2);
  clock.advance(99);
  if (confirms) report('a', 'b', 2);
  clock.advance(1);
  expect(connected()).toBe(expected);
});

it.each([
  [2, 'c'],
  [1, 'ac'],
])('leaves a follower only if the current leader misses it (term %i)', (term, expected) => {
  const { report, connected } = start();
  report('a', 'c', 2);
  report('c', 'c', term, ['a']);
  expect(connected()).toBe(expected);
});

it('replaces a silent witness, and retries a failed one after a second', () => {
  const { clock, watch, polls, report, connected } = start();
  report('a', 'a', 1);
  report('a', 'a', 1, ['b']);
  polls.get('c')!(transportResponses.streamEnded);
  expect(connected()).toBe('a');
  clock.advance(1_000);
  expect(connected()).toBe('ac');
  watch.stop();
  expect(connected()).toBe('a');
});

it('finds the leader among the addresses of proxies', () => {
  const { report, connected } = start(undefined, 2);
  for (const id of ['a', 'b', 'c']) report(id, 'c', 1);
  expect(connected()).toBe('ac');
});

it('leaves a server whose handshake takes longer than that of a later witness', () => {
  const { clock, stream, report, connected } = start();
  stream.isEstablished = false;
  clock.advance(250);
  report('b', 'b');
  expect(connected()).toBe('b');
});

it.each([
  ['behind one proxy', ['a'], 1],
  ['at an earlier release', undefined, undefined],
])('has no witness %s', (_, seeds, term) => {
  const { clock, report, connected } = start(seeds, 2);
  report('a', 'b', term);
  clock.advance(5_000);
  expect(connected()).toBe('a');
});
