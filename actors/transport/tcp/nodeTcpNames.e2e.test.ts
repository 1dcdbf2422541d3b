import dns, { type LookupAddress } from 'node:dns';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  awaitConnection,
  closeTransport,
  openPair,
  openTransport,
} from '../../../testing/contracts/transportPair.js';
import { eventually } from '../../../testSupport/eventually.js';
import { loopback, noticesOf, pairOf, reasonsOf } from '../../testSupport/nodeTcpPair.fixture.js';

type LookupCallback = (error: Error | null, addresses?: LookupAddress[]) => void;

/** Opens no connection to DNS: names resolve to loopback until `hang` is called. */
async function namedPair() {
  const hanging: LookupCallback[] = [];
  let isHanging = false;
  const realLookup = dns.lookup;
  const fakeLookup = (host: string, options: object, done: LookupCallback): void => {
    if (!host.endsWith('.test')) realLookup(host, options as dns.LookupAllOptions, done);
    else if (isHanging) hanging.push(done);
    else if (host === 'elsewhere.test') setImmediate(done, new Error('unknown here'));
    else setImmediate(done, null, [{ address: loopback, family: 4 }]);
  };
  const spies = [
    vi.spyOn(dns, 'lookup').mockImplementation(fakeLookup as typeof dns.lookup),
    vi.spyOn(dns.promises.Resolver.prototype, 'resolve4').mockResolvedValue([]),
  ];
  onTestFinished(() => {
    for (const done of hanging) done(new Error('timed out'));
    for (const spy of spies) spy.mockRestore();
  });
  const pair = await pairOf({ plainTextBeyondLoopback: true });
  const servers = { a: `a.test:${pair.ports.a}`, b: `b.test:${pair.ports.b}` };
  return { pair, servers, hanging, hang: () => void (isHanging = true) };
}

describe('servers with host names', () => {
  it('reconnect while every lookup hangs, with one lookup for each name', async () => {
    const { pair, servers, hanging, hang } = await namedPair();
    await openPair(pair, { a: { servers }, b: { servers } });
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    hang();
    await closeTransport(pair.b);
    const restarted = pair.createTransport({ plainTextBeyondLoopback: true });
    await openTransport(restarted, { ...pair.options('b'), servers });
    await awaitConnection(pair.a, 'a', restarted, 'b');
    await awaitConnection(restarted, 'b', pair.a, 'a');
    expect(hanging).toHaveLength(2);
  });

  it('report an own name that resolves to loopback, and the remedy', async () => {
    const { pair, servers } = await namedPair();
    const notices = noticesOf(pair.a);
    const b = `elsewhere.test:${pair.ports.b}`;
    await openTransport(pair.a, { ...pair.options('a'), servers: { ...servers, b } });
    await eventually(() => expect(reasonsOf(notices)).toContain('a.test resolves to the loopback'));
    expect(reasonsOf(notices)).toContain(`--listen 0.0.0.0:${pair.ports.a}`);
  });

  it('do not report loopback if all of them are on one machine', async () => {
    const { pair, servers } = await namedPair();
    const notices = noticesOf(pair.a);
    await openPair(pair, { a: { servers }, b: { servers } });
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    expect(reasonsOf(notices)).not.toContain('loopback');
  });
});
