/**
 * Clients compete for a semaphore, a leadership, the items of a queue or the ticks of a cron job.
 * They finish, throw or abort, and their connections lose requests or responses, or stop.
 *
 * An owner whose signal has not aborted holds a stored claim, and tokens rise. A client without a
 * fault keeps its lease, is served in order as soon as there is room, and leaves no claim behind.
 */

import { type AnyStateMachine } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import { type Dice } from '../../../testSupport/runs/dice.js';
import { check, checkEqual, isRejected } from '../../../testSupport/runs/programChecks.js';
import { type ActorConnection } from '../client/followChanges.js';
import { type ReplicatedLogic } from '../client/replicatedLogic.js';
import { type Replicated, replicate } from '../replicate.js';
import { InstantGroup } from '../testSupport/instantGroup.fixture.js';
import { acquire, tryAcquire } from './acquire.js';
import { type Claim } from './claim.js';
import { counter, counterOf } from './counter.js';
import { cron } from './cron.js';
import { type Leadership, lead } from './leaderElection.js';
import { map, mapOf } from './map.js';
import { queue } from './queue.js';
import { queueOf } from './queueClient.js';
import { every, type RunCronOptions, runCron } from './runCron.js';
import { type Holder, semaphore } from './semaphore.js';

type Recipe = 'semaphore' | 'election' | 'queue' | 'cron';

interface Owner {
  readonly controller: AbortController;
  link: 'healthy' | 'losesRequests' | 'losesResponses' | 'stopped';
  /** Whether the link has ever had more than a brief fault. */
  wasCut: boolean;
  claim?: string;
  work?: (Leadership & { end(error?: Error): void }) | undefined;
  /** How the client's call has ended, and how it must end. */
  result?: string;
  expected?: string;
}

const [leaseMs, periodMs] = [300, 200];

class Competition {
  readonly #dice: Dice;
  readonly #recipe: Recipe;
  readonly #permits: number;
  readonly #machines: Replicated<any>;
  readonly #group: InstantGroup;
  readonly #owners: Owner[] = [];
  readonly #cronOptions: RunCronOptions;
  readonly #violations: string[] = [];
  /** The numbers of the queue's items that no consumer has acknowledged. */
  readonly #items = new Set<number>();
  #latest = { token: 0, tickMs: 0, isOwed: false };

  constructor(dice: Dice) {
    [this.#dice, this.#recipe] = [
      dice,
      dice.pick(['semaphore', 'election', 'queue', 'cron', 'cron']),
    ];
    this.#permits = this.#recipe === 'semaphore' ? dice.between(1, 2) : 1;
    const charts: Record<string, AnyStateMachine> = { queue, cron };
    this.#machines = replicate({ m: charts[this.#recipe] ?? semaphore(this.#permits) });
    this.#group = new InstantGroup(this.#machines);
    const [missed, delivery] = [
      dice.pick(['once', 'skip']),
      dice.pick([undefined, 'atMostOnce', 'atLeastOnce']),
    ];
    this.#cronOptions = {
      schedule: every(periodMs),
      missed,
      delivery,
      graceMs: dice.pick([0, 50]),
    };
  }

  get #isCalm(): boolean {
    return this.#owners.every(({ wasCut }) => !wasCut);
  }

  get #waiting(): Owner[] {
    return this.#owners.filter((it) => !it.work && !it.result && !it.wasCut && !it.expected);
  }

  #require(isTrue: boolean, problem: string): void {
    if (!isTrue) this.#violations.push(problem);
  }

  #logicOf(owner: Owner): ReplicatedLogic<any> {
    const { connection } = this.#group;
    const execute: ActorConnection['execute'] = async (command, options) => {
      const { link } = owner;
      owner.claim ??= Object(command).event.claim?.slice(0, 32);
      if (link === 'stopped') throw new RaftError('RAFT_STOPPED', 'notDone', 'stopped');
      const result = link !== 'losesRequests' && (await connection.execute(command, options));
      if (link !== 'healthy') throw new RaftError('RAFT_TIMEOUT', 'unknown', 'lost');
      return result;
    };
    return this.#machines.actor({ ...connection, execute }, 'm', 'k');
  }

  #work(
    owner: Owner,
    { token, signal, tickMs = 0 }: Leadership & { tickMs?: number },
  ): Promise<void> {
    const [latest, { missed, graceMs, delivery }] = [this.#latest, this.#cronOptions];
    this.#require(
      token > latest.token || (!this.#isCalm && this.#recipe !== 'cron'),
      'a token falls',
    );
    if (this.#recipe === 'cron') {
      const lateMs = this.#group.clock.wallMs() - tickMs;
      const isRepeated = tickMs <= latest.tickMs;
      this.#require(lateMs >= 0 && tickMs % periodMs === 0, 'a tick runs early');
      this.#require(
        this.#isCalm ? isRepeated === latest.isOwed : !isRepeated || delivery !== 'atMostOnce',
        'a tick ignores `delivery`',
      );
      this.#require(
        !this.#isCalm || isRepeated || missed === 'once' || lateMs <= graceMs!,
        'a missed tick runs',
      );
    } else if (this.#recipe !== 'queue')
      this.#require(owner.wasCut || this.#waiting[0] === owner, 'a waiting client is passed');
    this.#latest = { token, tickMs, isOwed: false };
    return new Promise<void>((resolve, reject) => {
      owner.work = { token, signal, end: (error) => (error ? reject(error) : resolve()) };
      signal.addEventListener('abort', () =>
        this.#recipe === 'election' && token % 2 ? reject(signal.reason) : resolve(),
      );
    }).finally(() => (owner.work = undefined));
  }

  async #run(owner: Owner): Promise<unknown> {
    const random = { integer: () => this.#owners.indexOf(owner) };
    const options = {
      leaseMs,
      marginMs: this.#dice.pick([1, 150]),
      clock: this.#group.clock,
      random,
      signal: owner.controller.signal,
    };
    const [logic, work] = [this.#logicOf(owner), (it: Leadership) => this.#work(owner, it)];
    if (this.#recipe === 'cron') return runCron(logic, work, { ...options, ...this.#cronOptions });
    if (this.#recipe === 'election') return lead(logic, work, options);
    if (this.#recipe === 'semaphore') {
      const grant =
        (this.#dice.oneIn(2) && (await tryAcquire(logic, options))) ||
        (await acquire(logic, options));
      try {
        return await work(grant);
      } finally {
        await grant.release();
      }
    }
    const item = await queueOf(logic).take(options);
    const { ready } = this.#group.stateOf('k').context;
    this.#require(
      this.#items.has(item.number) && (owner.wasCut || !(ready[0]?.number < item.number)),
      'an item is out of order',
    );
    try {
      await work(item);
      if (owner.link !== 'healthy' || item.signal.aborted) return undefined;
      await item.acknowledge();
      this.#require(item.remainingMs() === 0, 'a lease outlasts its acknowledgement');
      this.#require(await isRejected(item.acknowledge()), 'an item is acknowledged twice');
      return this.#items.delete(item.number);
    } finally {
      await item.release();
    }
  }

  async step(): Promise<void> {
    const [dice, { clock, connection }, recipe] = [this.#dice, this.#group, this.#recipe];
    const live = this.#owners.filter(({ result }) => !result);
    const action = dice.pick(['join', 'join', 'end', 'end', 'end', 'abort', 'cut', 'blink']);
    const owner =
      live.length === 0
        ? undefined
        : (action === 'end' && live.find(({ work }) => work)) || dice.pick(live);
    if (recipe === 'queue' && dice.oneIn(2))
      void queueOf(this.#machines.actor(connection, 'm', 'k'))
        .push(0)
        .then((n) => this.#items.add(n));
    await clock.pass();
    if (owner === undefined || action === 'join') {
      const joiner: Owner = { controller: new AbortController(), link: 'healthy', wasCut: false };
      this.#owners.push(joiner);
      this.#run(joiner).then(
        () => (joiner.result = 'done'),
        (error: Error) => (joiner.result = error.message),
      );
    } else if (action === 'end' && owner.work) {
      const error = dice.oneIn(3) ? new Error('failed') : undefined;
      owner.expected = error?.message ?? (recipe === 'cron' ? undefined : 'done');
      this.#latest.isOwed =
        recipe === 'cron' && error !== undefined && this.#cronOptions.delivery === 'atLeastOnce';
      if (this.#latest.isOwed) owner.claim = 'left to expire';
      owner.work.end(error);
    } else if (action === 'abort' && (!owner.work || recipe === 'cron' || recipe === 'election')) {
      owner.expected =
        recipe === 'cron' || (owner.work && owner.work.token % 2 === 0) ? 'done' : 'aborted';
      owner.controller.abort(new Error('aborted'));
    } else if (action === 'cut' && dice.oneIn(2) && owner.link !== 'stopped') {
      [owner.link, owner.wasCut] = [
        dice.pick(['losesRequests', 'losesResponses', 'stopped']),
        true,
      ];
    } else if (action === 'blink' && owner.link !== 'stopped') {
      if (owner.work) owner.link = 'losesRequests';
      await clock.pass(20);
      owner.link = 'healthy';
      await clock.pass(30);
    }
    await clock.pass(dice.pick([0, 50, 100, 350]));
    this.#compare();
  }

  #compare(): void {
    const { context } = this.#group.stateOf('k');
    const claims: Holder[] =
      context.holders ?? context.taken ?? [context.run].filter((it) => it?.claim);
    const stored: Claim[] = [...claims, ...(context.waiters ?? [])];
    const nowMs = this.#group.clock.wallMs();
    checkEqual(`the violations of the ${this.#recipe}`, this.#violations, []);
    check(
      stored.every(({ untilMs }) => untilMs > nowMs),
      'a claim outlasts its lease',
    );
    for (const { work, wasCut, result, expected, claim, link } of this.#owners) {
      const own = claims.find((it) => it.claim.startsWith(claim!));
      if (work || !wasCut) checkEqual("the token of a client's claim", own?.token, work?.token);
      check(
        result !== 'lost' && (result !== 'stopped' || link === 'stopped'),
        'a client gives up after a passing fault',
      );
      if (!wasCut) checkEqual(`the result of a client of the ${this.#recipe}`, result, expected);
      else if (this.#recipe === 'election')
        check(
          !result || !!expected || result === 'stopped',
          'a former leader does not stand again',
        );
      if (!wasCut && result)
        check(
          !stored.some((it) => it.claim.startsWith(claim!)),
          'a client leaves its claim behind',
        );
    }
    let hasRoom = claims.length < this.#permits;
    if (this.#recipe === 'queue') {
      checkEqual(
        'the items',
        new Set([...context.ready, ...claims].map(({ number }) => number)),
        this.#items,
      );
      hasRoom = context.ready.length > 0;
    } else check(claims.length <= this.#permits, 'there are too many owners');
    if (this.#recipe === 'cron') {
      const { missed, graceMs, delivery } = this.#cronOptions;
      const mayRun = (tickMs: number): boolean => missed === 'once' || nowMs - tickMs <= graceMs!;
      const latestMs = nowMs - (nowMs % periodMs);
      hasRoom &&=
        (context.owedMs > 0 && (delivery !== undefined || mayRun(context.owedMs))) ||
        (context.lastMs < latestMs && mayRun(latestMs));
    }
    check(
      !hasRoom || this.#waiting.length === 0,
      `a client of the ${this.#recipe} waits despite room`,
    );
    check(
      this.#group.watchCount <= this.#owners.filter((it) => !it.work && !it.result).length,
      'a watch is left open',
    );
  }
}

/** Concurrent updates of a map all count, and a conditional write needs the current version. */
async function updateMap(dice: Dice): Promise<void> {
  const machines = replicate({ map, counter });
  const { clock, connection } = new InstantGroup(machines);
  const [entries, sum] = [
    mapOf<number>(machines.actor(connection, 'map', 'k')),
    counterOf(machines.actor(connection, 'counter', 'k')),
  ];
  let [value, total] = [0, 0];
  for (const count of dice.list(1, 4, () => dice.between(1, 3))) {
    const updates = dice.list(count, count, () =>
      entries.update('k', (it = 0) => (it + 1) % 4 || undefined),
    );
    await clock.finish(Promise.all(updates));
    value = (value + count) % 4;
    const [entry, offset] = [await entries.entry('k'), dice.between(0, 1)];
    checkEqual('the value in the map', entry && [entry.value], value ? [value] : undefined);
    checkEqual(
      'setIf',
      await clock.finish(entries.setIf('k', value, (entry?.version ?? 0) + offset)),
      offset === 0,
    );
    check(
      await clock.finish(isRejected(entries.setIf(count as never, 0, 0))),
      'a key need not be a string',
    );
    const by = dice.pick([count, 0.5, Number.MAX_SAFE_INTEGER]);
    const isValid = by !== 0.5 && Number.isSafeInteger(total + by);
    checkEqual(
      'the counter',
      await clock.finish(sum.add(by).catch(() => 'refused')),
      isValid ? (total += by) : 'refused',
    );
  }
}

export async function playRecipeOwners(dice: Dice): Promise<void> {
  if (dice.oneIn(8)) return updateMap(dice);
  const competition = new Competition(dice);
  for (let count = dice.between(4, 14); count > 0; count--) await competition.step();
}
