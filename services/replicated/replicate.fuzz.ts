/** Invalid options, requests, commands and snapshots. Each is refused, and changes nothing. */
import { assign, createMachine } from 'xstate';
import { decoder, encoder } from '../../actors/wire/utf8.js';
import { refused } from '../../properties/evidence/searches/cluster/world.js';
import { createTestCluster } from '../../testing/cluster/createTestCluster.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import { check, checkEqual, outcomeOf, Violated } from '../../testSupport/runs/programChecks.js';
import { actorAdmin } from './admin/createActorAdmin.js';
import type { ActorConnection } from './client/followChanges.js';
import type { Instances } from './instances.js';
import { toStored } from './model/state/commandCodec.js';
import { acquire } from './recipes/acquire.js';
import { every } from './recipes/runCron.js';
import { semaphore } from './recipes/semaphore.js';
import { type MachinesByName, replicate } from './replicate.js';
import { startWorker } from './server/client/nodeWorker.js';
import { activity } from './step/activity.js';
import { recipes } from './testSupport/allRecipes.fixture.js';
import { createWebHandler } from './web/webHandler.js';

const note = createMachine({ context: {}, on: { set: { actions: assign(({ event }) => event) } } });
const machines = replicate<MachinesByName>({ note, ...recipes });
const name = { machine: 'note', key: 'k' };

/** Returns pairs of a call and the arguments that it must refuse with a `RangeError`. */
function invalidCalls(
  connection: ActorConnection,
): [(argument: any) => unknown, readonly unknown[]][] {
  const admin = actorAdmin(connection);
  const contexts = [[], 1, { a: null }, { a: { gte: '' } }, { a: Number.NaN }].map((context) => ({
    machine: 'note',
    context,
  }));
  const filters = [
    { limit: 0 },
    { limit: 1_001 },
    { cursor: 1 },
    { prefix: 1 },
    { state: 1 },
    { state: 'unknown' },
    { where: {} },
    { status: 'x' },
    { context: { a: 1 } },
    ...contexts,
  ];
  const event = { type: 'set' };
  return [
    [
      (options) => replicate({ a: note, b: note }, options),
      [
        { version: 0 },
        { before: machines },
        { finalKeptMs: -1 },
        { stepTimeoutMs: 9 },
        { effects: 'all' },
        { rewriteHistoryBeforeMs: -1 },
        ...[{ c: ['x'] }, { a: 'x' }, { a: '123456789'.split('') }].map((indexes) => ({ indexes })),
        ...[{ c: 'd' }, { a: 'b' }, { a: 'c/d' }].map((storedAs) => ({ storedAs })),
        ...[1, { c: {} }, { a: 1 }, { a: { entries: 0 } }, { a: { entries: 1_001 } }].map(
          (history) => ({ history }),
        ),
      ],
    ],
    [
      (options) => activity(async () => {}, options),
      [{ timeoutMs: 0 }, { concurrency: 0 }, { interruptionsMax: 0 }],
    ],
    [
      (retry) => activity(async () => {}, { retry: { attempts: 1, ...retry } }),
      [{ attempts: 0 }, { delayMs: -1 }, { delayMsMax: -1 }, { factor: 0.5 }],
    ],
    [
      (options) => startWorker(machines, connection, options),
      [{ concurrency: 0 }, { leaseMs: 99 }, { drainMs: -1 }],
    ],
    [
      (options) => createWebHandler(machines, connection, options),
      [{ origins: ['*'] }, { limits: { other: 1 } }, { limits: { actorsMax: 0 } }],
    ],
    [
      (options) => acquire(machines.actor(connection, 'lock', 'k') as never, options),
      [{ leaseMs: 9 }, { marginMs: -1 }, { marginMs: 5_001 }],
    ],
    [semaphore, [0, 1_001]],
    [every, [0, 0.5]],
    [(filter) => machines.list(connection, filter), filters],
    [
      (filter) => admin.list(filter),
      [...filters, { condition: 'x' }, { cursor: 'x' }, { machine: 'x' }, { stat: 'x' }],
    ],
    [(request) => admin.dump(request), [{ cursor: '1:0' }, { page: 1 }]],
    [(fields) => admin.start({ ...name, ...fields }), [{ key: '' }, { event }]],
    [
      (fields) => admin.send({ ...name, event, ...fields }),
      [{ id: '' }, { event: {} }, { dryRun: 'no' }],
    ],
    [
      (request) => admin.forget(request),
      [
        null,
        { ...name, dry: true },
        { where: {} },
        { where: name },
        { where: { machine: 'note', prefix: undefined } },
        { where: { machine: 'note' }, limit: 0 },
      ],
    ],
  ];
}

const malformedValues = [
  { $map: [[1]] },
  { $set: 'x' },
  { $date: 'x' },
  { $bytes: 1 },
  { $bigint: 1 },
  { $bigint: '0x1' },
  { $number: '1' },
  { $object: 1 },
  { $other: 1 },
  JSON.parse('{"__proto__":1}'),
];
const systemKinds = [
  'claim',
  'settle',
  'settleAll',
  'assign',
  'begin',
  'heartbeat',
  'stable',
  'report',
  'deliver',
  'deliverExtended',
  'deliverAsks',
  'delivered',
  'linkWait',
  'results',
  'notice',
  'check',
  'upgrade',
  'repair',
  'other',
];
const malformedCommands = [
  ...malformedValues.map((value) => ({ ...name, event: { type: 'set', value } })),
  ...systemKinds.map((kind) => toStored({ kind, ...name } as never)),
  ...[
    { events: 'x' },
    { start: 1 },
    { events: Array.from({ length: 257 }, () => ({ type: 'set' })) },
  ].map((fields) => toStored({ kind: 'send', ...name, events: [], ...fields } as never)),
  { machine: 'counter', key: 'k', event: { type: 'add', by: true } },
  { machine: 'map', key: 'k', event: { type: 'set', key: 1 } },
  ...[{ leaseMs: 0 }, { holder: 1 }].map((fields) => ({
    machine: 'lock',
    key: 'k',
    event: { type: 'acquire', claim: 'c', holder: 'h', leaseMs: 10, ...fields },
  })),
];

async function refuseInput(
  dice: Dice,
  connection: ActorConnection,
  server: Instances,
): Promise<void> {
  const attempt = (call: () => unknown) => outcomeOf(Promise.resolve().then(call));
  await machines.actor(connection, 'note', 'k').execute({ type: 'set', text: 'intact' });
  const digest = server.digest();
  for (const [call, invalid] of invalidCalls(connection))
    for (const it of invalid)
      checkEqual(JSON.stringify(it), await attempt(() => call(it)), 'RangeError');
  await Promise.all(
    malformedCommands.map(async (it) =>
      checkEqual(JSON.stringify(it), await outcomeOf(connection.execute(it as never)), refused),
    ),
  );
  const text = Array.from(server.snapshot(), (chunk) => decoder.decode(chunk)).join('');
  const lines = text.split(/(?<=\n)/u);
  const damaged = [
    text.slice(0, dice.between(0, text.length - 2)),
    lines.slice(0, -1).join(''),
    lines.toSpliced(1, 1).join(''),
    text + lines[1],
    text.replace('intact', 'broken'),
    text.replace('"format":"', '$&x'),
  ];
  for (const it of damaged)
    check(
      (await attempt(() => server.restore([encoder.encode(it)]))) !== 'applied',
      'a server restores',
      it,
    );
  checkEqual('the digest', server.digest(), digest);
}

export async function playInvalidInput(dice: Dice): Promise<void> {
  let server: unknown;
  const cluster = createTestCluster<any, any, any, any>({
    servers: 1,
    seed: dice.between(0, 2 ** 30),
    stateMachine: (id, surroundings) => (server = machines(id, surroundings)),
  });
  try {
    await cluster.settled(cluster.query({ inspect: 'workers' }));
    await cluster.settled(refuseInput(dice, cluster, server as Instances), 60_000);
  } catch (error) {
    throw new Violated('Invalid Input Changes Nothing', String(error));
  } finally {
    await cluster.stop();
  }
}
