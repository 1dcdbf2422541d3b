/**
 * Deploys up to three versions, each of which changes the meaning of random payloads, while one
 * payload of each drawn kind is in flight. The last version may drop a function.
 *
 * A payload records its conversions. It must pass once through each version that lists it, or else
 * be refused. `findUnfitInstances` must name the instances that need the dropped function.
 */

import { assign, createMachine, raise } from 'xstate';
import { sleep } from '../../../../actors/time/retry.js';
import type { Dice } from '../../../../testSupport/runs/dice.js';
import { checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { findUnfitInstances } from '../../admin/findUnfitInstances.js';
import type { OfferedAttempt } from '../../leader/activities/activityRun.js';
import { type Replicated, replicate } from '../../replicate.js';
import { InstantGroup } from '../../testSupport/instantGroup.fixture.js';
import { activity } from '../activity.js';
import { sendToInstance } from '../messages/sendToInstance.js';

/** The path in `migratePayloads` for each way in which a payload travels. */
const routes = {
  client: 'events.note',
  timer: 'events.note',
  inbox: 'events.note',
  progress: 'events.note',
  start: 'input',
  input: 'actors.work.input',
  output: 'actors.work.output',
  error: 'actors.work.error',
  checkpoint: 'actors.work.checkpoint',
} as const;
type Route = keyof typeof routes;
const paths = [...new Set(Object.values(routes))];

/** For each path, the versions that change its meaning. */
type Changes = ReadonlyMap<string, readonly number[]>;

const note = { type: 'note', trail: [] };
const receive = {
  actions: assign({ trail: ({ event }: any) => (event.output ?? event.error ?? event).trail }),
};
const carrier = createMachine(
  {
    context: ({ input }: any) => ({ trail: input.trail }),
    on: {
      note: receive,
      arm: { actions: raise(note, { delay: 400 }) },
      post: { actions: sendToInstance('m', 'inbox', note) },
      work: '.working',
    },
    initial: 'idle',
    states: {
      idle: {},
      working: { invoke: { src: 'work', input: note, onDone: receive, onError: receive } },
    },
  } as never,
  { actors: { work: activity(async () => {}) } },
);

/** With `before`, a version lists only its own changes. Otherwise it keeps earlier functions. */
function codeOf(
  version: number,
  changes: Changes,
  before?: Replicated<any>,
  dropped?: string,
): Replicated<any> {
  const m = {};
  for (const [path, all] of changes) {
    const versions = all.filter((it) => (before ? it === version : it <= version));
    if (versions.length === 0 || path === dropped) continue;
    const names = path.split('.');
    const parent = names.slice(0, -1).reduce((it: any, name) => (it[name] ??= {}), m);
    parent[names.at(-1)!] = (old: any, from: number) => ({
      ...old,
      trail: [...old.trail, ...versions.filter((it) => it > from)],
    });
  }
  const migratePayloads = Object.keys(m).length > 0 ? { m } : {};
  const options = { version, migratePayloads, create: { m: true }, ...(before && { before }) };
  return replicate({ m: carrier }, options);
}

/** Makes a payload with the active code. The result delivers it, and returns what has arrived. */
async function launch(
  route: Route,
  group: InstantGroup,
  code: Replicated<any>,
  attempts: ReadonlyMap<string, OfferedAttempt>,
): Promise<() => Promise<unknown>> {
  const { clock, connection } = group;
  const [admin, logic, name] = [
    actorAdmin(connection),
    code.actor(connection, 'm', route),
    { machine: 'm', key: route },
  ];
  const attempt = (): OfferedAttempt => attempts.get(`m/${route}`)!;
  if (route === 'inbox') {
    await clock.finish(logic.start().then(() => admin.pause(name)));
    group.send('first', 'post');
  } else if (route !== 'client' && route !== 'start')
    group.send(route, route === 'timer' ? 'arm' : 'work');
  await clock.pass();
  const deliveries: Record<Route, () => unknown> = {
    client: () => logic.execute(note),
    start: () => logic.start({ input: note }),
    timer: () => sleep(clock, 400),
    inbox: () => admin.resume(name),
    progress: () => attempt().call.sendBack(note),
    output: () => attempt().done({ output: note }),
    error: () => attempt().done({ error: note }),
    checkpoint: () => attempt().call.saveCheckpoint(note),
    input: () => {},
  };
  return async () => {
    const error = await clock.errorOf(Promise.resolve(deliveries[route]()));
    if (error?.reason === 'unfit' || group.stateOf(route).status === 'error') return 'refused';
    const { context, activities } = (await admin.describe(name))!;
    return Object(route === 'input' || route === 'checkpoint' ? activities[0]![route] : context)
      .trail;
  };
}

export async function playPayloadChains(dice: Dice): Promise<void> {
  const [last, hasBefore] = [dice.between(2, 4), dice.oneIn(3)];
  const changes: Changes = new Map(
    paths.map((path) => [path, [2, 3, 4].filter((it) => it <= last && dice.oneIn(2))]),
  );
  const droppable = paths.filter((path) => !changes.get(path)!.includes(last));
  const dropped = hasBefore ? undefined : dice.pick([undefined, ...droppable]);
  const madeBy = new Map(
    dice.subset(1, 4, Object.keys(routes) as Route[]).map((it) => [it, dice.between(1, last - 1)]),
  );
  // A version that keeps a function counts as one that lists it.
  const isLost = (route: Route, path: string): boolean =>
    path === dropped && changes.get(path)!.length > 0 && madeBy.get(route)! < last - 1;
  let code = codeOf(1, changes);
  const group = new InstantGroup(code);
  const { clock, connection } = group;
  const [attempts, deliveries] = [
    new Map<string, OfferedAttempt>(),
    new Map<Route, () => Promise<unknown>>(),
  ];
  const intercept = (it: OfferedAttempt): boolean =>
    attempts.set(it.pending.instance.address, it).size > 0;
  group.send('first', 'none');
  for (let version = 2; version <= last; version++) {
    group.addWorker(code, { intercept });
    for (const [route, maker] of madeBy)
      if (maker === code.version) deliveries.set(route, await launch(route, group, code, attempts));
    code = codeOf(
      version,
      changes,
      hasBefore ? code : undefined,
      version === last ? dropped : undefined,
    );
    if (changes.get('events.note')!.includes(version)) {
      const error = await clock.errorOf(code.actor(connection, 'm', 'first').execute(note));
      checkEqual('the refusal of a payload from a newer client', error?.reason, 'unfit');
    }
    if (version === last) {
      const awaited = [routes.output, routes.error, routes.checkpoint];
      const holders = [...madeBy.keys()].filter((it) =>
        it === 'inbox'
          ? isLost(it, routes.inbox)
          : attempts.has(`m/${it}`) && awaited.some((path) => isLost(it, path)),
      );
      const { unfit } = await findUnfitInstances(code, actorAdmin(connection));
      checkEqual(
        `the instances that need ${dropped}`,
        unfit.map(({ key }) => key),
        holders.sort(),
      );
      if (unfit.length > 0) return;
    }
    group.restart(code);
    await (hasBefore ? clock.finish(code.upgrade(connection)) : clock.pass(30));
    checkEqual('the version', group.store.machinesVersion, version);
  }
  for (const [route, deliver] of deliveries) {
    const trail = changes.get(routes[route])!.filter((it) => it > madeBy.get(route)!);
    const isRefused = route !== 'timer' && route !== 'input' && isLost(route, routes[route]);
    checkEqual(
      `the conversions on the route ${route}`,
      await deliver(),
      isRefused ? 'refused' : trail,
    );
  }
  const error = await clock.errorOf(
    connection.execute({ machine: 'm', key: 'first', event: note } as never),
  );
  checkEqual(
    'whether a payload without a version is refused',
    error !== undefined,
    changes.get('events.note')!.length > 0,
  );
}
