/** Runs real Redis Cluster clients against real processes while slots move between three groups. */
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterAll, beforeAll } from 'vitest';
import { clusterClientsContract } from '../../../services/kv/testSupport/clusterClients.contract.js';
import { eventually } from '../../../testSupport/eventually.js';
import { freeBasePort } from '../../freePorts.js';
import { liveViewPortOffset, raftPortOffset } from '../../optionValues.js';
import { TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { groupPortOffset } from '../client/groupPorts.js';

let workspace: TempWorkspace;
let ports: readonly number[];
let adminClient: Redis;
let isStopped = false;

beforeAll(async () => {
  workspace = new TempWorkspace();
  const raftOffsets = [0, 1, 2].map((number) => raftPortOffset + number * groupPortOffset);
  const port = await freeBasePort(
    [0, 1, 2].flatMap((i) => [
      i,
      i + liveViewPortOffset,
      ...raftOffsets.map((offset) => i + offset),
    ]),
  );
  ports = [port, port + 1, port + 2];
  workspace.run('start', '--groups', '3', '--port', String(port));
  adminClient = new Redis(port);
  adminClient.on('error', () => {});
  await eventually(async () => {
    const slots = (await adminClient.cluster('SLOTS')) as unknown[];
    if (slots.length < 3) throw new Error('the slots are not divided yet');
  });
  void keepMoving();
});

afterAll(async () => {
  isStopped = true;
  adminClient.disconnect();
  await workspace.remove();
});

/** Continuously moves slot ranges to the groups in rotation. */
async function keepMoving(): Promise<void> {
  for (let round = 0; !isStopped; round++) {
    const first = (round * 200) % 16_000;
    const group = ['main', 'main/2', 'main/3'][round % 3]!;
    const move = { type: 'move', first, last: first + 199, group };
    await adminClient.call('RAFTCHART', 'PLAN', JSON.stringify(move)).catch(() => {});
    await pause(100);
  }
}

const getPorts = () => Promise.resolve(ports);
clusterClientsContract('three processes with three groups', getPorts, false);
