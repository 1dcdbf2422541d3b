/**
 * The leader evaluates random batches of slow or large steps, whose callers may be about to time
 * out. Each command must be applied, refused or left out as its result says, and a batch must end
 * at its budget. Slow steps must be expected for as long as `slowSteps.ts` states. Before a
 * log has seals, the leader's digests must stop a server whose state differs.
 */

import { Instances } from '../../../../services/replicated/instances.js';
import { DigestChecks } from '../../../../services/replicated/legacy/divergenceDetection.js';
import { interrupterOption, replicate } from '../../../../services/replicated/replicate.js';
import { SlowSteps } from '../../../../services/replicated/results/slowSteps.js';
import { encodeRelease, newestRules } from '../../../../services/replicated/semanticsVersions.js';
import { contextOf } from '../../../../services/replicated/state/fieldIndex.js';
import { formatDigest } from '../../../../services/replicated/state/instance.js';
import {
  emptyStore,
  put,
  scriptedLeader,
} from '../../../../services/replicated/testSupport/stores.fixture.js';
import { checkEqual } from '../../actorSearch/clientWorld.js';
import { SimulatedInterrupter } from '../../actorSearch/simulatedInterrupter.js';
import { ManualClock } from '../../manualClock.js';
import { Dice } from '../../runs/dice.js';
import { clerkChart } from './clerkModel.js';
import { around, thrownBy, times, withLimits } from './draws.js';
import { LogReader, SharedLog } from './sharedLog.js';

function playBatches(dice: Dice): void {
  const log = new SharedLog();
  const create = replicate({ m: clerkChart(false, '') }, {
    [interrupterOption]: () => new SimulatedInterrupter(),
  } as object);
  const servers = times(2, (n) => new LogReader(log, create(`s${n}`) as unknown as Instances));
  const results = new Map<number, any>();
  servers[1]!.onEntry = ({ index }, apply) => results.set(index, apply());
  const execute = (command: object): any => {
    log.append(command);
    const index = log.entries.length;
    log.settle(dice, servers, false);
    return results.get(index);
  };
  execute({ duty: 'upgrade', release: encodeRelease({ release: 0, rules: newestRules }) });
  for (let round = 0; round < 3; round++) {
    const [ms, workMsMax, isLarge] = [
      dice.pick([0, 25, 50, 100]),
      dice.pick([undefined, 0, 150]),
      dice.oneIn(4),
    ];
    const event = { type: 'burn', ms, tag: 'x'.repeat(isLarge ? 2_000 : 1) };
    const commands = dice.list(1, 6, (n) => ({ machine: 'm', key: `${round}-${n}`, event }));
    for (const { key } of commands)
      execute({ duty: 'send', machine: 'm', key, events: [], start: {} });
    const timelyCount = (log.timelyCount = dice.between(0, 9));
    const fitCount = Math.min(
      Math.ceil(Math.max(100, workMsMax ?? Infinity) / ms),
      isLarge ? 3 : 9,
    );
    const expected = commands
      .map((_, n) => (n < timelyCount ? true : 'overloaded'))
      .slice(0, fitCount <= timelyCount ? fitCount : 9);
    const outcomes = execute({ duty: 'batch', commands, workMsMax }).results.map(
      (it: any) => it.handled ?? it.reason,
    );
    checkEqual('the outcomes of a batch', outcomes, expected);
    for (const { store } of servers)
      checkEqual(
        'the effects of a batch',
        commands.map(({ key }) => contextOf(store.get(`m/${key}`)!)),
        commands.map((_, n) => ({ notes: outcomes[n] === true ? [event.tag] : [] })),
      );
    // Only a lone event that asks for a reason is refused, and only together with its start.
    const [events, why, isLate] = [
      dice.list(1, 2, () => event),
      dice.oneIn(2),
      (log.timelyCount = dice.between(0, 1)) === 0,
    ];
    const { reason } = execute({
      duty: 'send',
      machine: 'm',
      key: `${round}`,
      start: {},
      events,
      why,
    });
    checkEqual(
      'the refusal of a late call',
      reason,
      isLate && why && events.length === 1 ? 'overloaded' : undefined,
    );
    log.timelyCount = Infinity;
  }
}

function playSlowSteps(dice: Dice): void {
  const [clock, store] = [new ManualClock(), emptyStore()];
  let [term, stampMs, untilMs, dangerMs, excuseCount] = [1, 0, 0, -Infinity, 0];
  const log = { clock, term: () => term, hasPeers: () => true, excusePause: () => excuseCount++ };
  const slowSteps = new SlowSteps({ log, interrupter: {}, getStore: () => store } as never);
  slowSteps.onEntry({ index: 0, term, stampMs });
  put(store, 'm/k');
  for (let index = 1; index < 20; index++) {
    stampMs += dice.pick([0, 2_999, 3_000, 57_000, 60_000]);
    if (dice.oneIn(6)) [term, untilMs] = [term + 1, Math.max(untilMs, stampMs + 3_000)];
    const [entry, lastStepMs, running] = [
      { index, term, stampMs },
      around(dice, dice.pick([1, 100, 150])),
      dice.oneIn(9) ? {} : undefined,
    ];
    slowSteps.onEntry(entry);
    checkEqual('whether slow steps are expected', slowSteps.areExpected(entry), stampMs < untilMs);
    const [elapsedMs, isDangerous] = [
      lastStepMs + dice.pick([0, 99]),
      running !== undefined || lastStepMs >= 150,
    ];
    excuseCount = 0;
    checkEqual(
      'the verdict on a step',
      [slowSteps.onSpeculated({ elapsedMs, lastStepMs, running }, entry), excuseCount > 0],
      [isDangerous, isDangerous || elapsedMs >= 100],
    );
    if (isDangerous && dice.oneIn(2)) slowSteps.onSlowEntry(entry);
    if (isDangerous || lastStepMs >= 100)
      untilMs = Math.max(
        untilMs,
        stampMs + (isDangerous && stampMs - dangerMs < 60_000 ? 60_000 : 3_000),
      );
    if (isDangerous) dangerMs = stampMs;
    const silenceMs = dice.between(1, 4);
    excuseCount = 0;
    for (let ms = 0; ms < 5; ms++, clock.stall(1)) slowSteps.tolerate(index, silenceMs);
    checkEqual('the silence that a follower tolerates', excuseCount, silenceMs);
  }
}

function playDigests(dice: Dice): void {
  const [stores, { leaderContext, clock, pending }] = [
    times(2, () => emptyStore(4)),
    scriptedLeader(),
  ];
  let [hasSeals, isSame] = [false, true];
  const [leader, follower] = stores.map(
    (it) => new DigestChecks({ getStore: () => it, hasSeals: () => hasSeals, wallMs: () => 0 }),
  ) as [DigestChecks, DigestChecks];
  let stop = leader.lead(leaderContext, 10);
  for (let index = 1; !hasSeals; index += dice.between(1, 5_000)) {
    const [isChanged, isRestored, isLive] = [
      index === 1 || !dice.oneIn(4),
      dice.oneIn(4),
      dice.oneIn(2),
    ];
    if (isChanged) isSame = dice.oneIn(2);
    if (isChanged)
      for (const [n, store] of stores.entries()) put(store, 'm/k', { release: isSame ? 1 : n });
    for (const checks of [leader, follower]) checks.onCommand(index);
    hasSeals = dice.oneIn(6);
    if (hasSeals) leader.requireDigest();
    if (isChanged && dice.oneIn(3)) {
      stop();
      stop = leader.lead(leaderContext, 10);
    }
    clock.advance(hasSeals ? 0 : 10);
    const command = { kind: 'check', index, digest: formatDigest(stores[0]!.digest) } as const;
    checkEqual(
      'the proposed digests',
      [pending.splice(0), clock.timers],
      [isChanged ? [command] : [], 0],
    );
    if (isRestored) follower.onRestore();
    const error = thrownBy(() => {
      follower.onDigest(command, 1, isLive ? 'live' : 'replayed');
      if (!isLive) follower[hasSeals ? 'beforeEntry' : 'assertReplayMatches']();
    });
    checkEqual('whether a server goes on', error === undefined, isSame || isRestored);
    if (!isLive)
      checkEqual('whether it may take a snapshot', follower.isVerified(false), error === undefined);
  }
}

export function playPacing(dice: Dice): void {
  withLimits({ resultBytesPerEntryMax: 11_800 }, () => playBatches(dice));
  playSlowSteps(dice);
  times(3, () => playDigests(dice));
}
