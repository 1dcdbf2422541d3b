/** Browsers that use the web handler over a network that loses, delays and repeats requests. */

import { createActor } from 'xstate';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { copyJson } from '../../../../../../services/replicated/model/packing/pack.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import {
  type JournalOptions,
  journal,
  openRules,
  write,
} from '../../../../../../services/replicated/testSupport/journal.fixture.js';
import {
  observe,
  VirtualWeb,
} from '../../../../../../services/replicated/testSupport/virtualWeb.fixture.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { checkEqual, outcomeOf } from '../../../../../../testSupport/runs/programChecks.js';
import { faultPhaseMs, postponed, refused, until, type Workload, type World } from '../../world.js';

const machines = replicate({ journal }, { create: { journal: true } });
const [forbidden, tooLarge] = ['RAFT_FORBIDDEN notDone', 'RAFT_TOO_LARGE notDone'];
const otherOrigin = 'https://app.example.com';

export function drawWebPlan(dice: Dice) {
  return {
    fates: dice.subset(0, 2, ['refused', 'reset', 'reset', 'late', 'badGateway']),
    limits: {
      requestBytesMax: dice.pick([2_000, 256 * 1024]),
      requestsMax: dice.pick([5, 10_000]),
      requestsPerUserMax: dice.pick([3, 100]),
      actorsMax: dice.pick([2, 1_000]),
      responseBytesMax: dice.pick([1, 400, 1024 * 1024]),
    },
    origins: dice.subset(0, 1, [otherOrigin]),
    /** The rules that the handler has besides `identify` and `authorize`. */
    rules: dice.subset(0, 3, ['view', 'emitted', 'explain']),
    user: dice.pick(['text', 'object', 'nested']),
    isAsync: dice.oneIn(2),
    whenFailed: dice.pick(['end', 'wait']),
    hasChart: dice.oneIn(2),
  };
}

type Plan = ReturnType<typeof drawWebPlan>;

function createWeb({ cluster, connection, below }: World, plan: Plan, rules: JournalOptions) {
  const { limits, origins, whenFailed, isAsync } = plan;
  const identify: JournalOptions['identify'] = (request) => {
    const name = request.header('authorization');
    if (name === 'broken') throw new Error('secret of a rule');
    return (
      name && { text: name, object: { id: name, name }, nested: { id: { name }, name } }[plan.user]
    );
  };
  const options = { limits, origins, identify, clock: cluster.clock, ...rules };
  const web = new VirtualWeb([connection, connection], options, below(2 ** 20));
  const clientOf = (authorization: string) => {
    const client = web.client({
      whenFailed,
      headers: isAsync ? async () => ({ authorization }) : { authorization },
    });
    const logicOf = (key: string) =>
      client.actor('journal', key, plan.hasChart ? { chart: journal } : {});
    return { ...client, logicOf };
  };
  return { web, clientOf };
}

async function writeAndWatch(world: World, plan: Plan): Promise<void> {
  const { dice, sleep, cluster, connection, hasFaults } = world;
  const { web, clientOf } = createWeb(world, plan, openRules);
  const pages = ['ann', 'bob'].flatMap((name) => {
    const client = clientOf(name);
    return ['x', 'y'].map((key) => ({
      name,
      key,
      client,
      sent: [] as string[],
      throwCount: 0,
      ...observe(client.logicOf(key)),
    }));
  });
  await until(
    world,
    () => pages.every(({ actor }) => actor.getSnapshot().exists === false),
    'pages load',
  );
  const endMs = cluster.clock.monotonicMs() + faultPhaseMs;
  web.fateOf = () =>
    cluster.clock.monotonicMs() < endMs && dice.oneIn(4)
      ? dice.pick([...plan.fates, 'delivered'])
      : 'delivered';
  const calls = [];
  const closingStep = world.below(40);
  for (let step = 0; step < 20; step++) {
    // The pages must move on to the other handler.
    if (step === closingStep) web.endpoints.get('a')!.close();
    const page = dice.pick(pages);
    const event = write(`${page.name} ${step}`);
    page.sent.push(event.line);
    // Each user has ids of their own.
    const options = {
      id: dice.pick([undefined, `${page.sent.length}`.padStart(dice.pick([1, 128]))]),
      snapshot: dice.oneIn(2),
    };
    const execute = () => outcomeOf(page.client.logicOf(page.key).execute(event, options));
    if (dice.oneIn(2)) page.actor.send(event);
    else calls.push(options.id === undefined ? execute() : execute().then(execute));
    if (dice.oneIn(5) && ++page.throwCount) page.actor.send({ type: 'throw' });
    if (dice.oneIn(2)) await sleep(dice.pick([5, 50, 200]));
  }
  checkEqual(
    'the outcomes',
    await Promise.all(calls),
    calls.map(() => 'applied'),
  );
  for (const { name, key, sent, actor, emitted, errors, throwCount } of pages) {
    const { length } = pages.flatMap((page) => (page.key === key ? page.sent : []));
    const ofType = (type: string) => emitted.filter((event) => event.type === type);
    const seen = () => actor.getSnapshot().context.lines ?? [];
    await until(
      world,
      () => seen().length >= length && ofType('@rejected').length >= throwCount,
      'a page sees all',
    );
    const { lines } = (await machines.actor(connection, 'journal', key).read()).context;
    checkEqual(
      `the lines of ${name}`,
      lines.filter((line) => line.startsWith(name)),
      sent,
    );
    checkEqual('a page', [seen(), ofType('@rejected').length, errors], [lines, throwCount, []]);
    const written = ofType('written').map(({ line }) => line);
    const mayHaveGap = hasFaults || world.cluster.installedSnapshotCount > 0;
    const hasGap = mayHaveGap && ofType('@compacted').length > 0;
    checkEqual(
      'the emitted lines',
      written,
      lines.filter((line) => !hasGap || written.includes(line)),
    );
  }
  if (!hasFaults && !plan.fates.includes('late') && dice.oneIn(2)) {
    await sleep(100);
    for (const endpoint of web.endpoints.values()) endpoint.close();
    await sleep(100);
    checkEqual('the open requests of closed handlers', web.openRequestCount, 0);
  }
  for (const { client } of pages) client.close();
  await sleep(1);
  checkEqual(
    'the errors after close',
    pages.map(({ errors }) => (errors[0] as any)?.code),
    pages.map(() => 'RAFT_STOPPED'),
  );
  checkEqual(
    'a call after close',
    await outcomeOf(pages[0]!.client.logicOf('x').execute(write(''))),
    'RAFT_STOPPED notDone',
  );
  await until(world, () => web.openRequestCount === 0, 'the requests of closed pages end');
  checkEqual('the errors of the handler', web.errors, []);
}

/** A page retries an event that must wait. If its time runs out, it learns the reason. */
async function waitForResume(world: World, plan: Plan): Promise<void> {
  const [admin, name] = [actorAdmin(world.connection), { machine: 'journal', key: 'paused' }];
  const { web, clientOf } = createWeb(world, plan, openRules);
  const logic = clientOf('ann').logicOf(name.key);
  await logic.execute(write('before'));
  await admin.pause(name);
  const call = logic.execute(write('after'));
  call.catch(() => {});
  if (!world.hasFaults) {
    const hasty = clientOf('bob')
      .logicOf(name.key)
      .execute({ type: 'unknown' }, { timeoutMs: 600 });
    const { code, reason } = await hasty.catch((error) => error);
    checkEqual('a hasty call', [code, reason, web.errors], ['RAFT_TIMEOUT', 'paused', []]);
  } else await world.sleep(200);
  await admin.resume(name);
  checkEqual('the lines', (await call).snapshot.context.lines, ['before', 'after']);
}

/** Users read only the journals that they own. Anybody may write, but not `spawn`. */
async function obeyRules(world: World, plan: Plan): Promise<void> {
  const { connection, dice } = world;
  const has = (rule: Plan['rules'][number]) => plan.rules.includes(rule);
  let isRevoked = false;
  const { web, clientOf } = createWeb(world, plan, {
    authorize: async ({ user, action, event, input, find }) => {
      if (action === 'send') return event.type !== 'spawn';
      const { owner } = input ?? (await find())?.context ?? {};
      return !isRevoked && owner === (user.name ?? user);
    },
    ...(has('view') && { view: openRules.view }),
    ...(has('emitted') && { emitted: openRules.emitted }),
    ...(has('explain') && { explain: () => 'explained' }),
  });
  const [ann, bob] = [clientOf('ann'), clientOf('bob')];
  const [own, foreign, stored] = [
    ann.logicOf('k'),
    bob.logicOf('k'),
    machines.actor(connection, 'journal', 'k'),
  ];
  const expect = async (outcome: string, call: Promise<unknown>) =>
    checkEqual('a call', await outcomeOf(call), outcome);
  await stored.start({ input: { owner: 'eve' } });
  await stored.execute(write('secret of an earlier owner'));
  await stored.forget();
  const missing = await own.execute(write('0'), { create: false }).catch((error) => error.reason);
  // Nobody may read a missing journal, so only `explain` reveals the reason.
  checkEqual('the reason', missing, has('explain') ? 'missing' : undefined);
  checkEqual('whether the journal exists', await stored.exists(), false);
  await expect(forbidden, foreign.start({ input: { owner: 'ann' } }));
  const { actor, emitted, errors } = observe(own, { owner: 'ann' });
  await until(world, () => actor.getSnapshot().exists === true, 'an actor creates its instance');
  checkEqual(
    'whether a second start creates',
    (await own.start({ input: { owner: 'ann' } })).created,
    false,
  );
  checkEqual(
    'the result for a user who may not read',
    (await foreign.execute(write('1'))).snapshot.exists,
    undefined,
  );
  await expect(postponed, own.execute({ type: 'unknown' }));
  const lenient = { rejectUnhandled: false };
  checkEqual('handled', (await own.execute({ type: 'unknown' }, lenient)).handled, false);
  checkEqual(
    'a result without a state',
    await own.execute({ type: 'unknown' }, { ...lenient, snapshot: false }),
    { handled: false },
  );
  const signal = AbortSignal.abort(new RangeError('the page has left'));
  await expect('RangeError', own.execute(write('0'), { signal }));
  await expect(forbidden, foreign.read());
  await expect(forbidden, own.execute({ type: 'spawn' }));
  await expect(forbidden, web.client().actor('journal', 'k').execute(write('anonymous')));
  await expect(tooLarge, own.execute(write('x'.repeat(plan.limits.requestBytesMax))));
  await expect(refused, own.execute({ type: 'throw' }));
  checkEqual(
    'whether an error is explained',
    web.responses.join().includes('explained'),
    has('explain'),
  );
  await expect('RAFT_TIMEOUT unknown', own.execute({ type: 'unknown' }, { timeoutMs: 1 }));

  // A refused event does not take the others of its request with it.
  const restored = createActor(own, { snapshot: copyJson(actor.getPersistedSnapshot()) });
  checkEqual('a restored state', restored.getSnapshot().value, 'open');
  const codes: unknown[] = [];
  restored.start().on('@rejected', ({ error }: any) => codes.push(error.code));
  for (const type of ['unknown', 'spawn', 'throw'] as const) restored.send({ type });
  await until(world, () => codes.length === 2, 'two events are rejected');
  checkEqual('the codes', codes, ['RAFT_FORBIDDEN', 'RAFT_APPLY_THREW']);
  restored.stop();
  const snapshot = await own.read();
  checkEqual(
    'a snapshot',
    [
      snapshot.context,
      snapshot.matches('open'),
      snapshot.matches('closed'),
      snapshot.hasTag('writable'),
    ],
    [has('view') ? { lines: ['1'] } : {}, true, false, true],
  );
  checkEqual('the stored lines', (await stored.read()).context.lines, ['1']);
  if (!world.hasFaults)
    checkEqual(
      'the emitted events',
      emitted,
      has('emitted') ? [{ type: 'written', line: '1' }] : [],
    );

  const ending = dice.pick(['revoke', 'forget', 'close', 'break', 'break']);
  isRevoked = ending === 'revoke';
  if (ending === 'forget') await actorAdmin(connection).forget({ machine: 'journal', key: 'k' });
  else await stored.execute(ending === 'revoke' ? write('secret after the end') : { type: ending });
  const hasEnded = () => {
    if (ending === 'close') return actor.getSnapshot().status === 'done';
    if (ending === 'break' && plan.whenFailed === 'wait')
      return actor.getSnapshot().failure !== undefined;
    return errors.length === 1;
  };
  await until(world, hasEnded, `an actor learns of ${ending}`);
  if (ending === 'break' && !world.hasFaults) await expect(postponed, own.execute(write('2')));
  checkEqual(
    'the responses with secrets',
    web.responses.filter((text) => text.includes('secret')),
    [],
  );
  actor.stop();
  await until(
    world,
    () => ann.getStatus() === 'idle' && web.openRequestCount === 0,
    'a page without actors stops polling',
  );
}

export function webWorkload(dice: Dice): Workload {
  const plan = drawWebPlan(dice);
  return {
    code: () => machines,
    programs: {
      'Pages Send and See in Order': (world) => writeAndWatch(world, plan),
      'Pages Get Only What Rules Allow': (world) => obeyRules(world, plan),
      'Pages Retry What Must Wait': (world) => waitForResume(world, plan),
    },
  };
}
