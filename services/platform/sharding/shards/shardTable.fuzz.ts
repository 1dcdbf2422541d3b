/**
 * Sends commands and reads through two routers to four real groups, while shards move, groups
 * leave, join, restart and are lost, and requests between them are lost, late or repeated. Each
 * router also consults the stale shard tables of the groups that it hosts.
 *
 * The model is one ledger for each shard. A command is applied at most once, by the shard's only
 * server, after all earlier commands of the ledger, and in its client's order. Its outcome is true.
 * Only the loss of a group may shorten a ledger, and only if no other group holds those commands.
 */

import { RaftError } from '../../../../actors/raftError.js';
import { attempt } from '../../../../properties/evidence/searches/components/checks.js';
import { drawSteps } from '../../../../properties/evidence/searches/components/draws.js';
import type { Dice } from '../../../../testSupport/runs/dice.js';
import { demand } from '../../../../testSupport/runs/programChecks.js';
import { ownerOf, rangeContaining } from '../shardable/shardRanges.js';
import {
  allShards,
  type RollbackGroup,
  RollbackGroups,
} from '../testSupport/rollbackGroups.fixture.js';
import { type Add, shardedCounters } from '../testSupport/shardedCounters.fixture.js';
import { drawRange } from '../testSupport/shardLists.fixture.js';
import { MachineRouter } from './routing/machineRouter.js';
import { OwnerLoader } from './routing/ownerLoader.js';
import type { Settled } from './routing/routedCall.js';
import type { LocalGroup } from './routing/routingTable.js';
import { jsonShardCodec as codec } from './shardCodec.js';
import { isGroupLost, isNewerPlan, type ShardConfiguration } from './shardConfiguration.js';

const situations = [
  'a command was redirected',
  'a command went to the destination of an open move',
  'a batch was applied',
  'a command was not done',
  'a command with an unknown outcome was applied late',
  'a group restarted during a move',
  'a group was lost during a move',
  'the planner was lost',
  'a shard returned from a lost group',
  'a loss shortened a ledger',
] as const;

type Situation = (typeof situations)[number];

interface Call extends Add {
  readonly client: Client;
  /** The shard's sum after the command, once a group has applied it. */
  sum?: number;
  outcome?: string;
}

interface Ledger {
  readonly lines: { readonly call: Call; readonly group: string }[];
  /** After a loss, and until the shard is served again: the number of lines that must survive. */
  survivors?: number | undefined;
}

interface Client {
  readonly owners: OwnerLoader;
  readonly router: MachineRouter<any, any, any, any>;
  readonly hosted: LocalGroup[];
}

const names = ['a', 'b', 'c', 'd'];
const longDelayMs = 25;
/** The time without faults in which the groups must reach their plan, in ms. */
const calmMsMax = 60_000;

/** Returns how often the run has reached each situation. */
export function playMovingShards(dice: Dice): Record<Situation, number> {
  return new MoveRun(dice).play();
}

/** Groups whose requests to each other may be lost, late or repeated. */
class LossyGroups extends RollbackGroups {
  drawFault: (() => 'lost' | 'unanswered' | 'late' | 'repeated' | undefined) | undefined;

  override send<T>(name: string, request: (it: RollbackGroup) => T, done: (result?: T) => void) {
    const fault = this.drawFault?.();
    if (fault === undefined || fault === 'repeated') super.send(name, request, done);
    else this.clock.schedule(20, () => done());
    if (fault === undefined || fault === 'lost') return;
    const delayMs = fault === 'unanswered' ? 0 : 40 * this.delayMs();
    this.clock.schedule(delayMs, () => super.send(name, request, () => {}));
  }
}

class MoveRun {
  readonly #dice: Dice;
  readonly #cluster: LossyGroups;
  #clients: readonly Client[];
  /** The calls in the order of their submission. Call number `n` adds `n + 1`. */
  readonly #calls: Call[] = [];
  readonly #ledgers = allShards.map((): Ledger => ({ lines: [] }));
  readonly #sometimes = Object.fromEntries(situations.map((name) => [name, 0]));
  #lost: RollbackGroup | undefined;
  #isCalm = false;

  constructor(dice: Dice) {
    let delayMsMax = 1;
    this.#dice = dice;
    this.#cluster = new LossyGroups(names, () => dice.between(1, delayMsMax));
    delayMsMax = dice.pick([2, 8, longDelayMs]);
    const odds = dice.pick([3, 8, 40]);
    this.#cluster.drawFault = () =>
      !this.#isCalm && dice.oneIn(odds)
        ? dice.pick(['lost', 'unanswered', 'late', 'repeated'])
        : undefined;
    this.#clients = [this.#createClient(), this.#createClient()];
  }

  play(): Record<Situation, number> {
    const [dice, cluster] = [this.#dice, this.#cluster];
    const hot = drawRange(dice, allShards.length);
    const drawShard = () =>
      dice.oneIn(3) ? dice.pick(allShards) : dice.between(hot.first, hot.last);
    const [lossStep, awaitsMove] = [dice.between(10, 110), dice.oneIn(2)];
    const steps = drawSteps(dice, 80, {
      write: () => dice.list(1, 4, () => this.#write(dice.pick(this.#clients), drawShard())),
      read: () => dice.pick(this.#clients).router.query({ shard: drawShard() }, () => {}),
      move: () => {
        const range = dice.oneIn(3) ? drawRange(dice, allShards.length) : hot;
        cluster.plan({ type: 'move', ...range, group: dice.pick(names) });
      },
      disturb: () => this.#disturb(dice.pick(this.#survivors)),
      wait: () => cluster.clock.advance(dice.pick([10, 30, 100])),
    });
    for (const [position, step] of steps.entries()) {
      // Half of the losses wait for a move, and hit one of its two groups.
      const victims = position < lossStep || this.#lost ? [] : this.#victims(awaitsMove);
      if (victims.length > 0) this.#loseGroup(cluster.group(dice.pick(victims)));
      step();
      if (dice.oneIn(4)) this.#declareLoss();
      cluster.clock.advance(dice.between(0, 8));
      for (const shard of allShards) {
        const servers = cluster.serversOf(shard);
        demand('One Owner', servers.length < 2, () => `${servers.join()} serve shard ${shard}`);
      }
    }
    this.#finish();
    return this.#sometimes as Record<Situation, number>;
  }

  get #survivors(): RollbackGroup[] {
    return this.#cluster.groups.filter((group) => group !== this.#lost);
  }

  get #newestPlan(): ShardConfiguration {
    const plans = this.#survivors.map(({ status }) => status.plan);
    return plans.reduce((a, b) => (isNewerPlan(b, a) ? b : a));
  }

  #reach(situation: Situation, isReached = true): void {
    if (isReached) this.#sometimes[situation]!++;
  }

  #disturb(group: RollbackGroup): void {
    const [cluster, { name }] = [this.#cluster, group];
    const kind = this.#dice.pick(['restart', 'restart', 'stop', 'leave', 'join']);
    if (kind === 'restart' || !group.isUp) {
      this.#reach('a group restarted during a move', group.status.open.length > 0);
      group.restart();
    } else if (kind === 'stop') {
      group.stop();
      cluster.clock.schedule(this.#dice.pick([30, 300]), () => {
        if (!group.isUp && group !== this.#lost) group.restart();
      });
    } else if (kind === 'join') cluster.plan({ type: 'join', groups: { [name]: [] } });
    else if (this.#lost === undefined && Object.keys(this.#newestPlan.groups).length > 3)
      cluster.plan({ type: 'leave', groups: [name] });
  }

  #victims(mustBeMoving: boolean): string[] {
    const moving = this.#survivors.flatMap(({ name, status }) =>
      status.open.flatMap(({ to }) => [name, to]),
    );
    return Object.keys(this.#newestPlan.groups).filter(
      (it) => !mustBeMoving || moving.includes(it),
    );
  }

  #loseGroup(lost: RollbackGroup): void {
    const { planner } = this.#newestPlan;
    lost.stop();
    this.#lost = lost;
    this.#reach('the planner was lost', planner === lost.name);
    for (const [shard, ledger] of this.#ledgers.entries()) {
      const moveOf = ({ status }: RollbackGroup) => rangeContaining(status.open, shard);
      const senders = () => this.#survivors.filter((group) => moveOf(group)?.to === lost.name);
      this.#reach('a group was lost during a move', senders().length > 0 || !!moveOf(lost));
      const isHeld = rangeContaining(lost.status.owned, shard) !== undefined;
      if (!isHeld || this.#cluster.serversOf(shard).length > 0) continue;
      ledger.survivors = 0;
      // A sender keeps its copy, unless the last response of the lost group is still on its way.
      this.#cluster.clock.schedule(2 * longDelayMs + 1, () => {
        const keepers = senders().map(({ name }) => name);
        if (ledger.survivors !== undefined)
          ledger.survivors = ledger.lines.findLastIndex(({ group }) => keepers.includes(group)) + 1;
      });
    }
  }

  /**
   * Does what `GroupRemoval` does after a loss. A process stops if the plan has none of its groups.
   * Otherwise it stops the lost group's server, unless that is its first one.
   */
  #removeLostGroup(client: Client): Client {
    const { hosted } = client;
    const position = hosted.findIndex(({ name }) => name === this.#lost?.name);
    if (position < 0) return client;
    if (!hosted.some(({ name }) => Object.hasOwn(this.#newestPlan.groups, name)))
      return this.#createClient();
    if (position > 0) hosted.splice(position, 1);
    return client;
  }

  /** Tells the planner of the loss. If the planner is lost, the group that is told takes over. */
  #declareLoss(): void {
    const [lost, plan] = [this.#lost, this.#newestPlan];
    if (lost === undefined || isGroupLost(plan, lost.name)) return;
    const successor = Object.keys(plan.groups).find((name) => name !== lost.name)!;
    const group = this.#cluster.group(plan.planner === lost.name ? successor : plan.planner!);
    if (group.isUp) group.control({ order: 'plan', event: { type: 'lose', groups: [lost.name] } });
  }

  /** Without faults, the groups reach their plan, and each client can write to every shard. */
  #finish(): void {
    const [cluster, { clock }] = [this.#cluster, this.#cluster];
    const endMs = clock.monotonicMs() + calmMsMax;
    const waitFor = (what: string, isDone: () => boolean): void => {
      for (; !isDone(); clock.advance(250)) {
        demand('Liveness', clock.monotonicMs() < endMs, () => `${what} does not end`);
        this.#declareLoss();
      }
    };
    const isPlanned = (shard: number) =>
      cluster.serversOf(shard).join() === ownerOf(this.#newestPlan.ranges, shard);
    const haveCallsEnded = () => this.#calls.every(({ outcome }) => outcome !== undefined);
    this.#isCalm = true;
    waitFor('a move', () => allShards.every(isPlanned));
    waitFor('a call', haveCallsEnded);
    waitFor('the loss', () => !this.#lost || isGroupLost(this.#newestPlan, this.#lost.name));
    this.#clients = this.#clients.map((client) => this.#removeLostGroup(client));
    let missing = this.#clients.flatMap((it) => allShards.map((shard) => this.#write(it, shard)));
    waitFor('the search for an owner', () => {
      missing = missing
        .filter(({ outcome }) => outcome !== 'done')
        .map((call) => (call.outcome ? this.#write(call.client, call.shard) : call));
      return missing.length === 0;
    });
  }

  #createClient(): Client {
    const [dice, cluster, { clock }] = [this.#dice, this.#cluster, this.#cluster];
    const hosted = dice.subset(0, 3, this.#survivors).map((group): LocalGroup => {
      const [lagMs, leaderId] = [dice.pick([0, 5, 60]), dice.pick(['here', 'elsewhere'])];
      let [status, statusMs] = [group.status, 0];
      const shardStatus = () => {
        if (clock.monotonicMs() > statusMs + lagMs)
          [status, statusMs] = [group.status, clock.monotonicMs()];
        return status;
      };
      return { name: group.name, serverId: 'here', leaderId: () => leaderId, shardStatus };
    });
    const owners = new OwnerLoader({
      clock,
      hosted,
      shardCount: allShards.length,
      groups: () => names.filter((name) => !hosted.some((group) => group.name === name)),
      queryStatus: (name, done) => cluster.send(name, ({ status }) => status, done),
    });
    const router = new MachineRouter<any, any, any, any>({
      machine: shardedCounters(),
      codec,
      clock,
      routingTable: owners.routingTable,
      timeoutMs: dice.pick([60, 2_000]),
      batching: true,
      send: (name, kind, request, done) =>
        this.#send(cluster.group(name), kind === 'execute', request, (outcome) => {
          if ('error' in outcome && (outcome.error as RaftError).outcome !== 'done')
            owners.reload();
          done(outcome);
        }),
    });
    return { owners, router, hosted };
  }

  /** A session filters out repeated requests, but one with an unknown outcome may arrive late. */
  #send(group: RollbackGroup, isWrite: boolean, request: any, done: (it: Settled) => void): void {
    const { clock, delayMs, drawFault } = this.#cluster;
    const fault = drawFault!();
    const respond = (outcome: Settled): void => void clock.schedule(delayMs(), () => done(outcome));
    const isUnknown = fault !== undefined && fault !== 'repeated';
    if (isUnknown) respond({ error: new RaftError('RAFT_TIMEOUT', 'unknown', 'no response') });
    if (fault === 'lost') return;
    clock.schedule(delayMs() * (fault === 'late' ? 10 : 1), () => {
      const outcome: Settled = group.isUp
        ? this.#serve(group, isWrite, request)
        : { error: new RaftError('RAFT_TIMEOUT', 'notDone', 'no leader') };
      if (!isUnknown) respond(outcome);
    });
  }

  #serve(group: RollbackGroup, isWrite: boolean, request: any): Settled {
    const value = attempt(() => (isWrite ? group.apply(request) : group.query(request)));
    if (value instanceof Error) {
      this.#reach('a command was redirected', isWrite);
      return { error: new RaftError('RAFT_APPLY_THREW', 'done', value.message) };
    }
    const batch = codec.transactions!.readOrder(request);
    if (!isWrite) this.#checkSum(group, request.shard, value);
    else if (batch?.order !== 'run') this.#record(group, request, value);
    else {
      const { answers = [] } = codec.transactions!.readAnswer(value) as { answers?: any[] };
      this.#reach('a batch was applied', answers.length > 1);
      for (const [position, { result }] of answers.entries())
        this.#record(group, batch.commands[position] as Add, result);
    }
    return { value };
  }

  /** Checks that the shard's only server has found the sum of the shard's ledger. */
  #checkSum({ name }: RollbackGroup, shard: number, sum: number): void {
    const [ledger, servers] = [this.#ledgers[shard]!, this.#cluster.serversOf(shard).join()];
    const { lines, survivors = lines.length } = ledger;
    const ledgerSum = () => lines.at(-1)?.call.sum ?? 0;
    demand('One Owner', servers === name, () => `${name} serves shard ${shard} of "${servers}"`);
    this.#reach('a shard returned from a lost group', (ledger.survivors ?? 0) > 0);
    this.#reach('a loss shortened a ledger', sum < ledgerSum());
    while (lines.length > survivors && sum < ledgerSum()) lines.pop();
    ledger.survivors = undefined;
    demand(
      'Writes Survive',
      sum === ledgerSum(),
      () => `shard ${shard} has the sum ${sum} at ${name}, not ${ledgerSum()}`,
    );
  }

  #record(group: RollbackGroup, { shard, by }: Add, sum: number): void {
    const [call, { lines }] = [this.#calls[by - 1]!, this.#ledgers[shard]!];
    this.#checkSum(group, shard, sum - by);
    demand('At Most Once', call.sum === undefined, () => `call ${by} is applied twice`);
    const isLate = call.outcome === 'unknown';
    demand('True Outcomes', isLate || !call.outcome, () => `call ${by} is applied after its end`);
    const isOvertaken = lines.some((it) => it.call.client === call.client && it.call.by > by);
    demand('Client Order', isLate || !isOvertaken, () => `call ${by} was overtaken`);
    this.#reach('a command with an unknown outcome was applied late', isLate);
    this.#reach(
      'a command went to the destination of an open move',
      call.client.hosted.some((it) => rangeContaining(it.shardStatus().open, shard) !== undefined),
    );
    call.sum = sum;
    lines.push({ call, group: group.name });
  }

  #write(client: Client, shard: number): Call {
    const call: Call = { client, shard, by: this.#calls.length + 1 };
    const options = !this.#isCalm && this.#dice.oneIn(5) ? { timeoutMs: 25 } : undefined;
    const done = (result: Settled): void => {
      const outcome = 'error' in result ? (result.error as RaftError).outcome : 'done';
      const isTrue =
        'error' in result
          ? outcome === 'unknown' || (outcome === 'notDone' && call.sum === undefined)
          : call.sum !== undefined && result.value === call.sum;
      demand('True Outcomes', isTrue && !call.outcome, () => `call ${call.by} ends as ${outcome}`);
      this.#reach('a command was not done', outcome === 'notDone');
      call.outcome = outcome;
    };
    this.#calls.push(call);
    client.router.execute({ shard, by: call.by }, done, options);
    return call;
  }
}
