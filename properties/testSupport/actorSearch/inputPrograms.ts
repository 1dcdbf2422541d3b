/** Invalid options, requests, commands and snapshots. Each is refused, and changes nothing. */
import { assign, createMachine } from 'xstate';
import { decoder, encoder } from '../../../actors/wire/utf8.js';
import { activity } from '../../../services/replicated/activities/activity.js';
import { actorAdmin } from '../../../services/replicated/admin/createActorAdmin.js';
import { acquire } from '../../../services/replicated/recipes/acquire.js';
import { every } from '../../../services/replicated/recipes/runCron.js';
import { semaphore } from '../../../services/replicated/recipes/semaphore.js';
import { type MachinesByName, replicate } from '../../../services/replicated/replicate.js';
import { startWorker } from '../../../services/replicated/server/client/nodeWorker.js';
import { toStored } from '../../../services/replicated/state/commandCodec.js';
import { createWebHandler } from '../../../services/replicated/web/webHandler.js';
import {
  type ClientScenario,
  check,
  checkEqual,
  outcomeOf,
  refused,
  type World,
} from './clientWorld.js';
import { recipes } from './recipeSearch.js';

const note = createMachine({ context: {}, on: { set: { actions: assign(({ event }) => event) } } });
const machines = replicate<MachinesByName>({ note, ...recipes });
const name = { machine: 'note', key: 'k' };

/** Returns pairs of a call and the arguments that it must refuse with a `RangeError`. */
function invalidCalls({ connection }: World): [(argument: any) => unknown, readonly unknown[]][] {
  const admin = actorAdmin(connection);
  const contexts = [[], 1, { a: null }, { a: Number.NaN }].map((context) => ({
    machine: 'note',
    context,
  }));
  const filters = [
    { limit: 0 },
    { limit: 1_001 },
    { cursor: 1 },
    { prefix: 1 },
    { state: 1 },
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
        { compareEveryMs: 0 },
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

async function refuseInput(world: World): Promise<void> {
  const { connection, servers, below } = world;
  const attempt = (call: () => unknown) => outcomeOf(Promise.resolve().then(call));
  await machines.actor(connection, 'note', 'k').execute({ type: 'set', text: 'intact' });
  const server = servers.get('s1')!;
  const digest = server.digest();
  for (const [call, invalid] of invalidCalls(world))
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
    text.slice(0, below(text.length - 1)),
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

export const inputScenario = (): ClientScenario => ({
  stateMachine: machines,
  servers: 1,
  programs: { 'Invalid Input Changes Nothing': refuseInput },
});
