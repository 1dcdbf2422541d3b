/**
 * Servers apply a random log of all kinds of commands, under each version of the semantics and
 * across switches between them. Steps throw, take long or time out, and the outbox is tiny.
 *
 * After each entry, its result, the instances, their histories and their watchers must match
 * `ClerkModel`. With seals, two servers must agree, and a replay with edited code must give the
 * same states or stop.
 */

import { floorLevel } from '../../actors/capabilities.js';
import { thrownBy } from '../../properties/evidence/searches/components/checks.js';
import { withLimits } from '../../properties/evidence/searches/components/draws.js';
import { burn, SimulatedInterrupter } from '../../testSupport/actorProbes/simulatedInterrupter.js';
import { checkBookkeeping } from '../../testSupport/actorProbes/storeChecks.js';
import { Dice } from '../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../testSupport/runs/programChecks.js';
import { Instances } from './instances.js';
import { shardOf } from './log/sharding/shardsOfRequest.js';
import { parseState } from './model/packing/packedState.js';
import { reasonOfText } from './model/rejectionTexts.js';
import { encodeVersions, semanticsUpgradeCommand } from './model/semanticsVersions.js';
import { toStored } from './model/state/commandCodec.js';
import { firesAtMs, type Instance } from './model/state/instance.js';
import { type InstanceUpdate } from './reads/changes/watchable.js';
import { interrupterOption, replicate } from './replicate.js';
import { timeoutOf } from './step/stepRunner.js';
import { ClerkCommands } from './testSupport/clerkCommands.fixture.js';
import {
  badKey,
  type Clerk,
  clerkChart,
  clerkKeptMs,
  type Order,
  remoteKey,
} from './testSupport/clerkModel.fixture.js';
import { LogReader, type SharedEntry, SharedLog } from './testSupport/sharedLog.fixture.js';
import { allShardsBut } from './testSupport/stores.fixture.js';

/** Each run favours some events and commands, so that they meet often. */
const themes = [
  ['hire hire end fail', 'single single single relay retry forget repair flush'],
  ['hire hire later tell fail', 'single single retry repair flush delivered'],
  ['note pretend ask burn tell unknown *', 'send send send batch retry repair delivered'],
  ['tell insist visit fail end unknown', 'single single relay deliver flush repair retry forget'],
  ['fail fail fail later burn', 'parting parting single repair repair repair retry flush'],
  ['tell tell burn note', 'single deliver deliver flush repair repair retry delivered'],
  ['later later cancel tell note fail', 'single single send tick repair retry delivered check'],
  ['note tell fail burn work', 'attempt attempt attempt attempt retry repair'],
];
const keys = ['a', 'b'];
const semanticsLevels = [1, 2, 4, 5, 6, 7];
/** A log has these levels only if it begins with one; see `clerkInboxes.fixture.ts`. */
const inboxLevels = [8, 9, 10];

/** Returns a function that draws commands, most of which fit the present state. */
function commandSource(
  dice: Dice,
  log: SharedLog,
  server: LogReader,
  hasLinks: boolean,
): () => object | undefined {
  let count = 0;
  const rarely = (fields: object, odds = 4): object => (dice.oneIn(odds) ? fields : {});
  const theme = dice.pick(themes.slice(hasLinks ? 0 : 2));
  const drawName = (column: number): string =>
    dice.pick((dice.oneIn(5) ? dice.pick(themes) : theme)[column]!.split(' '));
  const drawKey = (other: string): string =>
    dice.oneIn(8) ? dice.pick([other, badKey]) : dice.pick(keys);
  const order = (depth = 0): Order => {
    const type = drawName(0);
    const levelMin = { burn: 5, tell: 4, insist: 4, visit: depth ? 7 : 4, ask: depth ? 7 : 1 }[
      type
    ];
    const isNesting = ['later', 'tell', 'insist', 'visit'].includes(type);
    // The model has no turns, which a slow timer or message would end.
    const endsTurn =
      type === 'burn' && depth > 0 && log.hasSeals && server.store.semanticsLevel >= 8;
    const isExcluded =
      endsTurn ||
      (type === 'hire' && !hasLinks) ||
      (type === '*' && depth > 0) ||
      (isNesting && depth > 2);
    if (server.store.semanticsLevel < (levelMin ?? 1) || isExcluded) return order(depth);
    const ms =
      { burn: dice.pick([25, log.hasSeals ? 160 : 501, 501]), later: dice.pick([0, 1, 2, 4, 9]) }[
        type
      ] ?? log.nowMs + dice.between(0, 20);
    return {
      type,
      tag: `e${++count}`,
      ms,
      to: drawKey(remoteKey),
      ...(isNesting && { inner: order(depth + 1) }),
    };
  };
  const target = (): object => ({ machine: 'm', key: drawKey('a'), ...rarely({ why: true }, 2) });
  const single = (): object => ({
    ...target(),
    event: order(),
    ...rarely({ releaseMin: dice.between(1, 2) }, 9),
  });
  const isNewest = (): boolean => server.store.semanticsLevel >= 9;
  const sent: any[] = [];
  /** Returns a call with the same id, which has events only if the given one has none. */
  const counterpartOf = (call: any): object => ({
    ...call,
    start: {},
    events: call.events.length > 0 ? [] : [order()],
  });
  const send = (): object => {
    if (sent.length > 0 && dice.oneIn(2)) {
      const call = dice.pick(sent.slice(-4));
      return isNewest() && dice.oneIn(3) ? counterpartOf(call) : call;
    }
    const options = dice.subset(0, 2, [
      { start: {} },
      { start: false },
      { isDivisible: true },
      { omitsState: true },
      { releaseMin: dice.between(1, 2) },
    ]);
    const events = dice.oneIn(2) ? [order()] : dice.list(0, 3, () => order());
    sent.push({
      duty: 'send',
      ...target(),
      events,
      ...options[0],
      ...options[1],
      ...(isNewest() &&
        events.length === 1 &&
        rarely({ start: dice.pick(['strict', 'strictExisting']) })),
      ...(!dice.oneIn(4) && { id: `i${++count}` }),
    });
    return sent.at(-1)!;
  };
  const progress = (): object => {
    if (server.store.semanticsLevel < 7 || dice.oneIn(3)) return { kind: 'event', value: order(1) };
    return {
      kind: 'progress',
      ...rarely({ event: order(1) }, 2),
      ...rarely({ checkpoint: ++count }, 2),
    };
  };
  const attempt = (): object => {
    const pending = keys.flatMap((key) => server.store.get(`m/${key}`)?.activities ?? []);
    if (pending.length === 0) return { ...target(), event: { type: 'work' } };
    const { number, claim, actor } = dice.pick(pending);
    if (!claim || dice.oneIn(5)) return { duty: 'claim', numbers: [number] };
    const held = { number, token: claim.token - Number(dice.oneIn(8)) };
    if (actor && dice.oneIn(2))
      return {
        duty: 'report',
        ...held,
        after: claim.reports ?? 0,
        reports: dice.list(1, 3, progress),
      };
    const outcome = {
      ...held,
      ...dice.pick([
        { output: 1 },
        { error: { message: 'lost' } },
        { retryInMs: 5 },
        { unstorable: 'x' },
        { error: { message: 'lost' }, doubt: 'lost' },
      ]),
    };
    const duty = dice.pick(['settle', 'settle', 'settleAll', 'stable']);
    return duty === 'settleAll' ? { duty, outcomes: [outcome, outcome] } : { duty, ...outcome };
  };
  const repair = (): object => {
    const where = { state: dice.pick(['idle', 'working']), ...rarely({ context: { other: 1 } }) };
    const [key, operation] = [
      dice.pick(keys),
      isNewest() && dice.oneIn(server.store.outbox.deadLetters.count > 0 ? 1 : 8)
        ? dice.pick(['redeliver', 'redeliver', 'pause', 'resume', 'redeliver', 'discard'])
        : dice.pick(['pause', 'pause', 'resume', 'resume', 'retry', 'send', 'forget']),
    ];
    return {
      duty: 'repair',
      machine: 'm',
      key,
      operation,
      event: order(),
      ...rarely({ where }),
      ...rarely({ id: key }, 2),
    };
  };
  /** The sender has ended by the time that its messages bounce, so it takes none back. */
  const parting = (): object => {
    if (server.store.semanticsLevel < 4) return single();
    const tells = dice.list(1, 3, () => ({ type: 'tell', to: 'b', inner: order(1) }));
    return { duty: 'send', ...target(), key: 'a', events: [...tells, { type: 'end' }] };
  };
  const inbound: object[] = [];
  const deliver = (): object => {
    if (server.store.semanticsLevel < 4) return single();
    inbound.push({
      from: `m/${remoteKey}`,
      to: `m/${dice.pick(keys)}`,
      event: JSON.stringify(order(1)),
      number: ++count,
    });
    return { duty: 'deliver', messages: inbound.slice(-3) };
  };
  const watermarks = keys.map((key) => [shardOf('m', key), shardOf('m', remoteKey), 2 ** 50]);
  const sources: Readonly<Record<string, () => object | undefined>> = {
    single,
    send,
    attempt,
    repair,
    deliver,
    parting,
    tick: () => undefined,
    batch: () => ({
      duty: 'batch',
      commands: dice.list(0, 3, () => dice.pick([single, send])()),
      ...rarely({ workMsMax: 0 }),
    }),
    relay: () => ({
      duty: 'relay',
      address: `m/${dice.pick(keys)}`,
      delivery: { event: order(1) },
    }),
    delivered: () => ({ duty: 'delivered', watermarks }),
    check: () => ({ duty: 'check', index: server.appliedIndex, digest: server.instances.digest() }),
  };
  return (duty = drawName(1)) => (duty in sources ? sources[duty]!() : { duty, ...target() });
}

/** Reduces a result to the form that the model predicts. */
function essenceOf(result: any, level: number): unknown {
  const {
    message,
    error = message,
    reason,
    results,
    outcomes,
    outcome,
    remaining = '',
  } = result ?? {};
  const each = (items: unknown[]): unknown[] => items.map((it) => essenceOf(it, level));
  if (error !== undefined)
    return level < 7 || !(reason ?? message) ? reasonOfText(error) : (reason ?? 'threw');
  if (outcomes)
    return {
      outcomes: each(outcomes),
      created: 'created' in result,
      duplicate: 'duplicate' in result,
    };
  if (results) return each(results);
  return outcome
    ? `${outcome}${remaining}`
    : (result?.replyJson ?? result?.handled ?? result?.reports);
}

function checkClerk(stored: Instance, clerk: Clerk, seen: InstanceUpdate): void {
  const { timers, activities } = stored.failure ?? stored;
  const { task, failure, value, notes, alarms, inbox } = clerk;
  for (const state of [parseState(stored.text), seen.state!])
    checkEqual(
      `the state of ${stored.address}`,
      [state.status, state.value, state.context],
      [failure ? 'error' : clerk.status, value, { notes }],
    );
  checkEqual(
    'the deadlines',
    timers.map(firesAtMs),
    alarms.map((it) => it.firesMs),
  );
  checkEqual('the length of the inbox', stored.pause?.inbox.length, inbox?.length);
  if (task) task.number ??= activities[0]?.number;
  checkEqual(
    'the activities',
    activities.map((it) => [
      it.number,
      it.claim?.token,
      it.failures ?? 0,
      it.interruptions ?? 0,
      it.checkpoint?.value,
    ]),
    task
      ? [[task.number, task.claim?.token, task.failures, task.interruptions, task.checkpoint]]
      : [],
  );
}

/** A result shows its instance as a watcher saw it at that version. */
function checkView(
  command: any,
  result: any,
  level: number,
  updates: readonly InstanceUpdate[],
): void {
  const { snapshot, version, outcomes } = result ?? {};
  if ((!snapshot && !outcomes) || command.key === badKey) return;
  const { state } = updates.findLast((it) => it.version <= version)!;
  const shown = command.omitsState && level >= 7 ? undefined : state;
  checkEqual(
    'the state in a result',
    [snapshot?.value, snapshot?.context],
    [shown?.value, shown?.context],
  );
}

/** Removes a history, and returns its causes. */
function takeHistory({ store, instances }: LogReader, key: string): string[] {
  if (!store.histories.get(`m/${key}`)) return [];
  const { inspected }: any = instances.query({ machine: 'm', key, inspect: 'history' } as never);
  store.histories.delete(`m/${key}`);
  return inspected.entries.map(({ cause }: any) => `${key} ${cause}`);
}

function followWithModel(server: LogReader): LogReader['onEntry'] {
  const model = new ClerkCommands();
  const updates = new Map(keys.map((key) => [key, [] as InstanceUpdate[]]));
  for (const [key, list] of updates) server.instances.observe('m', key, (it) => list.push(it));
  const channels = (): string[] =>
    server.store.outbox.messages().map(({ from, to }) => `${from} ${to}`);
  return (entry, apply) => {
    if (entry.kind === 'decision') return apply();
    const [{ command }, { rules: level }] = [entry, model];
    const [expected, result]: any[] = [model.apply(entry, channels()), apply()];
    checkEqual(`the result of entry ${entry.index}`, essenceOf(result, level), expected);
    const hasThrown = result instanceof Error;
    if (hasThrown || result?.error)
      checkEqual('whether a rejection is thrown', hasThrown, !command.why || level < 7);
    for (const [n, call] of (command?.commands ?? [command]).entries())
      checkView(call, result?.results?.[n] ?? result, level, updates.get(call?.key)!);
    for (const key of keys) {
      const [stored, clerk, seen] = [
        server.store.get(`m/${key}`),
        model.clerks.get(key),
        updates.get(key)!.at(-1)!,
      ];
      checkEqual(`whether ${key} is absent`, [!stored, !seen.state], [!clerk, !clerk]);
      if (stored) checkClerk(stored, clerk!, seen);
    }
    // Repeated progress takes only one entry of a history.
    const merged = (causes: string[]): unknown => (command?.reports ? new Set(causes) : causes);
    for (const key of keys)
      checkEqual(
        'the new entries of a history',
        merged(takeHistory(server, key)),
        merged(model.recorded.filter((it) => it.startsWith(key))),
      );
    const letters = [...model.outbox, ...model.parked, ...model.deadLetters].map(
      ({ from, to }) => `m/${from} m/${to}`,
    );
    checkEqual('the waiting messages', channels().sort(), letters.sort());
    checkEqual('the dead letters', server.store.outbox.deadLetters.count, model.deadLetters.length);
    checkEqual('the dropped messages', server.store.droppedMessages ?? {}, model.dropped);
    return result;
  };
}

/** A replay stops exactly if edited code has changed a state that the log can verify. */
function checkReplay(
  log: SharedLog,
  server: LogReader,
  digests: ReadonlyMap<number, string>,
  isLive: boolean,
): void {
  const finish = isLive ? undefined : server.instances.replay();
  const differs = new Map<number, boolean>();
  let [isContradicted, hasDiffered] = [false, false];
  server.onEntry = ({ index, command }, apply) => {
    const { isBounded } = server.store;
    apply();
    const isDifferent = server.instances.digest() !== digests.get(index);
    check(
      !isDifferent || !isBounded || (hasDiffered && !command?.event),
      'a sealed entry has another result',
      index,
    );
    hasDiffered ||= isDifferent;
    if (command && !isBounded) differs.set(index, isDifferent);
    if (command?.duty === 'check' && !isBounded)
      isContradicted = differs.get(command.index) ?? isContradicted;
    check(!isContradicted || !isLive, 'a server goes on after a digest that differs');
    if (!isBounded && !server.store.isBounded && !isLive)
      checkEqual(
        'a snapshot in an unverified replay',
        server.instances.stateReports.snapshotNeed(0),
        'unsafe',
      );
  };
  const error = thrownBy(() => {
    for (let round = 0; round < 500 && server.appliedIndex < log.commitIndex; round++) {
      server.catchUp();
      log.clock.advance(50);
    }
    finish?.();
  });
  if (error === undefined)
    return check(
      !isContradicted && (hasDiffered || server.appliedIndex === log.commitIndex),
      'a replay ends wrongly',
    );
  if (
    Reflect.get(error, 'code') !== 'RAFT_DIVERGED' ||
    !(hasDiffered || server.store.semanticsLevel === 5)
  )
    throw error;
}

/** Stands in for the interrupter, which only a speculation has. */
function timeOut(ms: number): void {
  if (ms > 500) throw timeoutOf({ address: '', event: { type: 'burn' } } as never, 500);
}

function playLog(dice: Dice, hasSeals: boolean): void {
  const [log, firstLevel] = [
    new SharedLog(),
    dice.pick([...semanticsLevels, ...inboxLevels, ...(hasSeals ? [5, 5] : [7, 7, 8, 9, 10, 10])]),
  ];
  log.hasSeals = hasSeals;
  const hasLinks = firstLevel >= 7;
  const options = {
    history: { m: { entries: 1_000 } },
    create: { m: true },
    finalKeptMs: clerkKeptMs,
    traps: dice.oneIn(2),
    [interrupterOption]: () => new SimulatedInterrupter(),
  };
  const serversOf = (suffix: string, ids: readonly string[]): LogReader[] => {
    const create = replicate(
      { m: clerkChart(hasLinks, suffix, hasSeals ? burn : timeOut) },
      options,
    );
    return ids.map((id) => {
      const instances = create(id) as unknown as Instances;
      instances.whenServing(allShardsBut(`m/${remoteKey}`));
      return new LogReader(log, instances);
    });
  };
  const servers = serversOf('', hasSeals ? ['s1', 's2'] : ['s1']) as [LogReader, ...LogReader[]];
  const [digests, results] = [new Map<number, string>(), new Map<number, unknown>()];
  for (const server of servers) {
    const inner = server === servers[0] ? followWithModel(server) : server.onEntry;
    server.onEntry = (entry: SharedEntry, apply) => {
      const [result, digest] = [inner(entry, apply), server.instances.digest()];
      const seen = [digest, result instanceof Error ? result.message : result];
      checkEqual("the other server's result", results.get(entry.index) ?? seen, seen);
      results.set(entry.index, seen);
      digests.set(entry.index, digest);
    };
  }
  const adopt = (level: number): void =>
    log.append(
      toStored(
        level < floorLevel
          ? { kind: 'upgrade', release: encodeVersions({ release: 0, rules: level }) || 1 }
          : semanticsUpgradeCommand({ semanticsLevel: 1 }, level)!,
      ),
    );
  adopt(firstLevel);
  log.settle(dice, servers, false);
  const nextCommand = commandSource(dice, log, servers[0], hasLinks);
  for (let count = 0; count < (hasSeals ? 20 : 50); count++) {
    log.nowMs += dice.oneIn(60) ? 61_000 : dice.between(0, 2);
    const command = nextCommand();
    log.append(command, command && dice.oneIn(15) ? 'dropped' : 'command');
    if (dice.oneIn(hasSeals ? 20 : 60))
      adopt(dice.pick(firstLevel < 8 ? semanticsLevels : inboxLevels));
    if (dice.oneIn(hasSeals ? 2 : 5)) continue;
    log.settle(dice, servers, true);
    if (dice.oneIn(25)) servers[1]?.instances.restore(servers[0].instances.snapshot());
  }
  log.settle(dice, servers, false);
  checkEqual('a fault in the bookkeeping', checkBookkeeping(servers[0].store), undefined);
  if (hasSeals && (firstLevel < 6 || dice.oneIn(4)))
    checkReplay(log, serversOf('!', ['s3'])[0]!, digests, dice.oneIn(2));
}

export function playEntries(dice: Dice, hasSeals = false): void {
  const overrides = {
    firedPerCommandMax: dice.pick([0, 0, 1, 4]),
    firedPerTickMax: dice.pick([1, 9]),
    chainLengthMax: dice.pick([0, 1, 2, 32, 32, 32]),
    ownMessagesMax: dice.pick([1, 2, 64]),
    entriesPerScanMax: dice.pick([2, 4_096, 4_096]),
    timerHoldMs: 4,
    timerHoldMsMax: 4,
    ...(dice.oneIn(2) && {
      outboxLengthMax: 1,
      reservedLengthPerShard: 0,
      outboxLengthForRepliesMax: dice.pick([1, 1e9, 1e9]),
    }),
  };
  withLimits(overrides, () => playLog(dice, hasSeals));
}
