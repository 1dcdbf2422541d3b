/**
 * Activities that stream tokens with checkpoints, and activities
 * with a limit for each tenant. Both run on leaders or workers, and through a deploy of version 2,
 * which changes the form of inputs and checkpoints.
 */

import { assign, createMachine } from 'xstate';
import type { LeaderContext } from '../../../../../../actors/applying/leaderContext.js';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { toStored } from '../../../../../../services/replicated/model/state/commandCodec.js';
import { type MachinesByName, replicate } from '../../../../../../services/replicated/replicate.js';
import {
  activity,
  type ProgressCall,
} from '../../../../../../services/replicated/step/activity.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, checkEqual, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { faultPhaseMs, spawnWorker, until, type Workload, type World } from '../../world.js';

export const progressLaws = {
  exact: 'Streams Resume Exactly',
  limit: 'Keys Keep Their Limit',
  turns: 'Keys Take Turns',
  order: 'Oldest Activities Start First',
} as const;

/** Only its own version can read a payload. */
const wrap = (version: number, value: unknown): object => ({ [`v${version}`]: value });
const unwrap = (version: number, payload: any): any => payload[`v${version}`];

function machinesOf(name: string, work: object, version: number, onToken = (): void => {}) {
  const append = assign(({ context, event }: any) => {
    onToken();
    return { tokens: [...context.tokens, event.n] };
  });
  const invoke = {
    src: 'work',
    input: ({ context }: any) => wrap(version, context.job),
    onDone: 'done',
    onError: { target: 'failed', actions: assign({ code: ({ event }: any) => event.error.code }) },
  };
  const job = createMachine(
    {
      context: ({ input }: any) => ({ job: input, tokens: [] }),
      initial: 'working',
      states: { working: { invoke, on: { token: { actions: append } } }, done: {}, failed: {} },
    } as never,
    { actors: { work } } as never,
  );
  const convert = (old: unknown): object => wrap(2, unwrap(1, old));
  const migratePayloads = { [name]: { actors: { work: { input: convert, checkpoint: convert } } } };
  return replicate<MachinesByName>(
    { [name]: job },
    version === 2 ? { version, migratePayloads } : {},
  );
}

type Machines = ReturnType<typeof machinesOf>;

export function streamWorkload(dice: Dice): Workload {
  const [count, hasWorkers] = [dice.between(10, 30), dice.oneIn(2)];
  /** With the tiny limit, a checkpoint of two digits just fits. */
  const hasTinyLimit = dice.oneIn(2);
  /** For each job, the highest checkpoint whose promise has resolved, and that attempt's token. */
  const confirmed = new Map<string, { readonly next: number; readonly token: number }>();
  let world: World;

  const stream = async (version: number, call: ProgressCall): Promise<void> => {
    const { checkpoint, sendBack, saveCheckpoint, token } = call;
    const key = unwrap(version, call.input);
    const first = checkpoint === undefined ? 0 : unwrap(version, checkpoint);
    const known = confirmed.get(key);
    if (known !== undefined && known.token < token && !(first >= known.next))
      world.fail(new Violated(progressLaws.exact, `${key} resumes at ${first}, not ${known.next}`));
    for (let n = first; n < count; n++) {
      if (hasTinyLimit && dice.oneIn(20))
        await sendBack({ type: 'token', n: 'too large' }, { checkpoint: wrap(version, 100) });
      const next = wrap(version, n + 1);
      const stored =
        n % 5 === 4 ? saveCheckpoint(next) : sendBack({ type: 'token', n }, { checkpoint: next });
      if (dice.oneIn(2)) await stored.then(() => confirmed.set(key, { next: n + 1, token }));
      if (dice.oneIn(2)) await world.sleep(dice.between(1, 200));
      if (dice.oneIn(15)) throw new Error('the stream broke');
    }
  };
  const options = {
    retry: { attempts: Infinity, delayMs: 10, factor: 1 },
    timeoutMs: dice.pick([undefined, 300]),
    interruptionsMax: Infinity,
  };
  const throwSometimes = (): void => check(!dice.oneIn(40), 'the machine has a bad day');
  const codeOf = (version: number): Machines =>
    machinesOf(
      'stream',
      activity((call) => stream(version, call), options),
      version,
      throwSometimes,
    );
  const runJob = async (key: string): Promise<void> => {
    const logic = codeOf(1).actor(world.connection, 'stream', key);
    const [admin, name] = [actorAdmin(world.connection), { machine: 'stream', key }];
    await logic.start({ input: key });
    const isDone = async (): Promise<boolean> => {
      const { condition, value } = (await admin.describe(name))!;
      if (condition === 'failed') await admin.retry(name).catch(() => {});
      else if (dice.oneIn(12)) await admin.pause(name).then(() => admin.resume(name));
      return value === 'done';
    };
    await until(world, isDone, 'a stream ends');
    const expected = Array.from({ length: count }, (_, n) => n).filter((n) => n % 5 !== 4);
    checkEqual('the tokens', Object((await admin.describe(name))!.context).tokens, expected);
  };
  const disturb = async (): Promise<void> => {
    if (!hasWorkers) return;
    const spawn = (version: number) => spawnWorker(world, codeOf(version), { leaseMs: 600 });
    void world.deploying.then(() => spawn(2));
    const first = await spawn(1);
    await world.sleep(dice.between(200, 900));
    await spawn(1);
    await world.sleep(dice.between(0, 600));
    first.cut();
  };
  const run = async (given: World): Promise<void> => {
    world = given;
    await Promise.all([disturb(), runJob('a'), runJob('b')]);
  };
  return {
    code: (edition) => codeOf(edition + 1),
    limits: hasTinyLimit ? { checkpointBytesMax: JSON.stringify(wrap(1, 99)).length } : {},
    programs: { [progressLaws.exact]: run },
  };
}

export function drawConcurrency(dice: Dice): {
  readonly limit: number;
  readonly total: number | undefined;
} {
  return { limit: dice.pick([1, 2, 2, Infinity]), total: dice.pick([3, undefined]) };
}

export function tenantWorkload(dice: Dice): Workload {
  const { limit, total } = drawConcurrency(dice);
  const workerSlots = dice.pick([0, 2, 64]);
  const backlog = 14;
  const running = new Set<{ tenant: string; place: unknown; signal: AbortSignal }>();
  const started: string[] = [];
  /** The attempts of the backlog, in the order of their starts. */
  const backlogAttempts: Pick<ProgressCall, 'id' | 'token'>[] = [];
  /** With one slot, an interrupted job is the oldest, so no other may come between its attempts. */
  const checkOrder = (id: string, token: number): void => {
    const previous = backlogAttempts.findLast((it) => it.id === id);
    const since = previous && backlogAttempts.slice(backlogAttempts.indexOf(previous));
    // A deposed leader or a lost worker may start an attempt late.
    const passing = since?.find((it) => previous!.token < it.token && it.token < token);
    if (passing) world.fail(new Violated(progressLaws.order, `${passing.id} has passed ${id}`));
    backlogAttempts.push({ id, token });
  };
  let world: World;

  let leader: { readonly place: object; readonly context: LeaderContext<any> } | undefined;
  /** How often the key function will still call its server, although it should be pure. */
  let impureCallsLeft = dice.pick([0, 40]);
  /** Workers and the latest leader share the limits. A deposed leader's attempts may overlap. */
  const scopeOf = (place: unknown): unknown => (place === leader?.place ? 'workers' : place);
  const codeOf = (version: number, place: unknown): Machines => {
    const key = (input: unknown): string => {
      if (leader !== undefined && leader.place === place && impureCallsLeft-- > 0)
        leader.context.propose(toStored({ kind: 'flush' }), () => {});
      const tenant = unwrap(version, input);

      check(tenant !== 'throwing', 'this tenant has no key');
      return tenant;
    };
    const work = async ({ input, signal, id, token }: ProgressCall): Promise<void> => {
      const attempt = { tenant: unwrap(version, input), place, signal };
      started.push(attempt.tenant);
      if (limit === 1 && attempt.tenant === 'big') checkOrder(id, token);
      const all = [...running.add(attempt)].filter(
        (it) => scopeOf(it.place) === scopeOf(place) && !it.signal.aborted,
      );
      const own = all.filter(({ tenant }) => tenant === attempt.tenant);
      const names = all.map(
        (it) => `${it.tenant} on a ${it.place === 'workers' ? 'worker' : 'leader'}`,
      );
      if (own.length > limit || all.length > (total ?? Infinity))
        world.fail(new Violated(progressLaws.limit, names.join(', ')));
      await world.sleep(dice.pick([100, 150, 200, 1_200]));
      running.delete(attempt);
    };
    // With `retry`, the error of a key reaches the job also after an interruption.
    const retry = { attempts: 1 };
    const options = { concurrency: { key, limit, total }, interruptionsMax: Infinity, retry };
    return machinesOf('job', activity(work, options), version);
  };
  const run = async (given: World): Promise<void> => {
    world = given;
    const [client, admin] = [codeOf(1, 'client'), actorAdmin(world.connection)];
    const start = (key: string, input: unknown) =>
      client.actor(world.connection, 'job', key).start({ input });
    const addWorker = async (version = 1): Promise<unknown> =>
      workerSlots > 0 &&
      spawnWorker(world, codeOf(version, 'workers'), { concurrency: workerSlots });
    void world.deploying.then(() => addWorker(2));
    // A late worker runs beside the attempts that the leader has begun.
    const isWorkerLate = dice.oneIn(2);
    if (!isWorkerLate) await addWorker();
    // Some runs start after the faults, which then excuse no unfair turn.
    if (world.hasFaults && dice.oneIn(4)) await world.sleep(2 * faultPhaseMs);
    const startMs = world.cluster.clock.monotonicMs();
    const keys = Array.from({ length: backlog }, (_, n) => `big${n}`);
    await Promise.all(keys.map((key) => start(key, 'big')));
    await Promise.all([start('small', 'small'), start('odd', dice.pick([7, null, 'throwing']))]);
    const earlierCount = started.length;
    await until(world, () => started.includes('small'), 'the single job starts');
    const slots = Math.min(limit, total ?? Infinity, (!isWorkerLate && workerSlots) || Infinity);
    // The backlog has one more turn in the lane, and one at the workers.
    if (!world.faults.explain(startMs))
      check(started.indexOf('small') <= Math.max(slots, earlierCount) + 3, 'the order is', started);
    if (isWorkerLate) await addWorker();
    for (const key of [...keys, 'small', 'odd']) {
      const describe = async () => (await admin.describe({ machine: 'job', key }))!;
      await until(world, async () => (await describe()).value !== 'working', `${key} ends`);
      const { code } = Object((await describe()).context);
      checkEqual(`the error of ${key}`, code, key !== 'odd' ? undefined : 'ACTIVITY_KEY');
    }
  };
  return {
    code: (edition, process) => codeOf(edition + 1, process),
    onLead: (place, context) => void (leader = { place, context }),
    programs: { [progressLaws.turns]: run },
  };
}
