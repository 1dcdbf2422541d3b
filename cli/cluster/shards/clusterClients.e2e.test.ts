/** Runs real Redis Cluster clients against real processes while slots move between three groups. */
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterAll, beforeAll } from 'vitest';
import { eventually } from '../../../properties/support/eventually.js';
import { clusterClientsContract } from '../../../services/kv/groups/clusterClients.contract.js';
import { Workplace } from '../../commandRun.fixture.js';
import { freeBasePort } from '../../freePorts.js';
import { raftPortOffset } from '../../optionValues.js';
import { groupPortOffset } from '../groups/groupPorts.js';

let place: Workplace;
let ports: readonly number[];
let planner: Redis;
let isOver = false;

beforeAll(async () => {
  place = new Workplace();
  const raft = [0, 1, 2].map((number) => raftPortOffset + number * groupPortOffset);
  const port = await freeBasePort([0, 1, 2].flatMap((i) => [i, ...raft.map((at) => i + at)]));
  ports = [port, port + 1, port + 2];
  place.run('start', '--groups', '3', '--port', String(port));
  planner = new Redis(port);
  planner.on('error', () => {});
  await eventually(async () => {
    const slots = (await planner.cluster('SLOTS')) as unknown[];
    if (slots.length < 3) throw new Error('the slots are not divided yet');
  });
  void keepMoving();
});

afterAll(async () => {
  isOver = true;
  planner.disconnect();
  await place.remove();
});

/** Continuously moves slot ranges to the groups in rotation. */
async function keepMoving(): Promise<void> {
  for (let turn = 0; !isOver; turn++) {
    const first = (turn * 200) % 16_000;
    const group = ['main', 'main/2', 'main/3'][turn % 3]!;
    const move = { type: 'move', first, last: first + 199, group };
    await planner.call('RAFTCHART', 'PLAN', JSON.stringify(move)).catch(() => {});
    await pause(100);
  }
}

const started = () => Promise.resolve(ports);
clusterClientsContract('three processes with three groups', started, false);
