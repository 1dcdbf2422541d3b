/** Tests the limits of TCP connections on sockets that the test controls. */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { Dice } from '../../../properties/testSupport/runs/dice.js';
import { VirtualSockets } from '../../../properties/testSupport/serverSearch/nodeVirtualSockets.js';
import { tcpClientPort } from './nodeTcpClientPort.js';
import { TcpConnection } from './nodeTcpConnection.js';
import { tcpTransport } from './nodeTcpTransport.js';

it('a paused connection reports that a small remainder has been sent', async () => {
  const write = (_bytes: unknown, _encoding: unknown, done: () => void) => queueMicrotask(done);
  const options = { setNoDelay() {}, setKeepAlive() {} };
  const socket = Object.assign(new Duplex({ read() {}, write }), options);
  const connection = new TcpConnection(socket as unknown as Socket, 1_000);
  connection.completeHandshake();
  let drains = 0;
  connection.handler.onDrain = () => drains++;
  connection.beginFrame().bytes(new Uint8Array(10));
  connection.endFrame();
  connection.setReading(false);
  await setImmediate();
  expect(drains).toBe(1);
});

it('a client keeps its watches when a further one exceeds its own limit', async () => {
  onTestFinished(new VirtualSockets(new ManualClock(), new Dice(1)).install());
  const servers = ['127.0.0.1:1', '127.0.0.2:1'];
  const server = tcpTransport();
  const identity = { clusterId: 'c', serverId: 's', storeId: 's', knownStores: {} };
  await new Promise((done) => server.open({ ...identity, servers: { s: servers[0]! } }, done));
  const port = tcpClientPort({ cluster: 'c', servers, watchesMax: 1 });
  const ended: number[] = [];
  const watch = { kind: 'watch', sessionId: 0, sequence: 0, firstUnacknowledged: 0 } as const;
  for (const n of [1, 2]) port.request({ ...watch, bytes: Uint8Array.of(n) }, () => ended.push(n));
  await setImmediate();
  expect(ended).toEqual([2]);
  port.close();
  await new Promise<void>((done) => server.close(done));
});
