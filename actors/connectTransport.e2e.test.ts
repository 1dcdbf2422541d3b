/** Tests the `link` option of servers that are connected by TCP. */
import { BehaviorSubject, delay, map, take } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../cli/freePorts.js';
import { duplicateRpcs, isolateServer, loseRpcs } from '../testing/cluster/linkOperators.js';
import { eventually } from '../testSupport/eventually.js';
import { fromReducer } from './applying/fromReducer.js';
import type { Link } from './observing/linkOperators.js';
import { bootstrapServer, createServer } from './server.js';
import { memoryStore } from './store/memoryStore.js';
import { tcpTransport } from './transport/tcp/nodeTcpTransport.js';

const stateMachine = fromReducer({
  initial: 0,
  apply: (total, amount: number) => ({ state: total + amount, result: total + amount }),
});

async function serversWith(link: Link) {
  const ports = await freePorts(3);
  const servers = Object.fromEntries(ports.map((port, i) => [`s${i + 1}`, `127.0.0.1:${port}`]));
  return Promise.all(
    Object.keys(servers).map(async (id) => {
      const member = { id, cluster: 'links', servers, store: memoryStore({ defer: setImmediate }) };
      await bootstrapServer(member);
      const options = { stateMachine, transport: tcpTransport(), link, timeoutMs: 60_000 };
      const server = createServer({ ...member, ...options });
      onTestFinished(() => server.stop());
      return server;
    }),
  );
}

describe('the link of a TCP server', () => {
  it('loses, repeats and delays RPCs, and isolates a server until it is reconnected', async () => {
    const isolated$ = new BehaviorSubject<string | undefined>('s3');
    const servers = await serversWith((rpcs$, { scheduler }) =>
      rpcs$.pipe(loseRpcs(0.05), duplicateRpcs(0.1), delay(2, scheduler), isolateServer(isolated$)),
    );
    const partners = new Set<string>();
    for (const { rpcs$ } of servers)
      rpcs$.subscribe((rpc) => rpc.direction === 'inbound' && partners.add(rpc.from).add(rpc.to));
    await Promise.all(servers.map((server) => server.start()));
    expect(await servers[0]!.execute(1)).toBe(1);
    expect(await servers[0]!.execute(2)).toBe(3);
    expect([...partners].sort()).toEqual(['s1', 's2']);
    isolated$.next(undefined);
    await eventually(() => expect(partners).toContain('s3'));
  });

  it.each([
    [take(1), 'completed, so no RPC can arrive'],
    [map(() => 1), 'emitted a value of type number that is not an RPC'],
    [() => {}, 'the function returned no Observable'],
  ])('stops the server if it is wrong (%#)', async (link, problem) => {
    const [server] = await serversWith(link as Link);
    const error = await new Promise<Error>((resolve) => {
      server!.events$.subscribe((event) => event.type === 'failed' && resolve(event.error));
      server!.start().catch(resolve);
    });
    expect(error.message).toContain(problem);
  });
});
