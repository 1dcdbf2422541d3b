/**
 * The peers of `testSupport/actorProbes/peers`, whose invariants see every entry. They work while
 * their shards move, and while an operator pauses them, deploys edits and upgrades them twice.
 *
 * A host begins no move between groups with different charts. So an instance reaches another
 * version only through an upgrade in the middle of its move, which half of the runs aim at.
 */

import { boundMembers } from '../../../../../../services/platform/sharding/shardable/delegateMembers.js';
import type { ActorConnection } from '../../../../../../services/replicated/client/followChanges.js';
import type { Instances } from '../../../../../../services/replicated/instances.js';
import {
  shardOf,
  shardsOfRequest,
} from '../../../../../../services/replicated/log/sharding/shardsOfRequest.js';
import { toStored } from '../../../../../../services/replicated/model/state/commandCodec.js';
import type { ActivityCall } from '../../../../../../services/replicated/step/activity.js';
import type { Operation } from '../../../../../../sim/run.js';
import {
  type Attempt,
  actorLawNames,
  actorLaws,
} from '../../../../../../testSupport/actorProbes/peers/actorLaws.js';
import {
  hazardCommand,
  hazardCostsMs,
  tightLimits,
} from '../../../../../../testSupport/actorProbes/peers/hazards.js';
import {
  editionCount,
  idleKeys,
  peerKeys,
  peerMachines,
  startCommand,
  workCommand,
} from '../../../../../../testSupport/actorProbes/peers/messagingMachines.js';
import { PeerObserver } from '../../../../../../testSupport/actorProbes/peers/peerObserver.js';
import { repairCommands } from '../../../../../../testSupport/actorProbes/peers/repairs.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { spawnWorker, type Workload, type World } from '../../world.js';

const peerShards = [...peerKeys, ...idleKeys].map((key) => shardOf('peer', key));
/** The requests begin within this time after the deploy of the new versions, in ms. */
const loadMs = 1_200;

/** With `isOld`, the run upgrades raftchart, and so deploys no edits. */
export function peerWorkload(isOld: boolean): (dice: Dice) => Workload {
  return (dice) => {
    const run = new PeerRun(dice, isOld);
    const codeOf = peerMachines({
      pay: (call) => run.pay(call),
      autoUpgrade: dice.oneIn(7),
      isOld,
    });
    return {
      code: (edition) => (edition === 0 ? codeOf(0, 1) : codeOf(edition - 1)),
      limits: dice.oneIn(3) ? tightLimits : {},
      laws: run.laws,
      onCreate: (server) => run.observe(server),
      programs: { [actorLawNames.progress]: (world) => run.play(world) },
    };
  };
}

class PeerRun {
  readonly #observer = new PeerObserver();
  readonly #attempts: Attempt[] = [];
  readonly #history: Pick<Operation, 'input' | 'output'>[] = [];
  /** The simulator shows the entries to these invariants, and `play` makes their final checks. */
  readonly laws = actorLaws(this.#observer, this.#attempts).map((law) => {
    const watch = law.watch();
    return { ...law, watch: () => watch };
  });
  readonly #isOld: boolean;
  readonly #upgradesInMove: boolean;
  /** The number of partial chunks until all groups are upgraded. */
  #chunksLeft = Number.POSITIVE_INFINITY;
  #edition = 1;
  #world!: World;

  constructor(dice: Dice, isOld: boolean) {
    [this.#isOld, this.#upgradesInMove] = [isOld, dice.oneIn(2)];
  }

  observe(server: Instances): void {
    const chunkBytesMax = this.#upgradesInMove ? 1 : Number.POSITIVE_INFINITY;
    const observed = this.#observer.wrap(boundMembers(server), chunkBytesMax, () => {
      if (--this.#chunksLeft === 0) void this.#world.sleep(0).then(() => this.#upgrade(3));
    });
    for (const name of ['apply', 'tick', 'give', 'inspect'])
      Reflect.set(server, name, Reflect.get(observed, name));
  }

  async pay({ input, id, attempt, token }: ActivityCall): Promise<number> {
    const { dice, sleep } = this.#world;
    const { group } = this.#observer.peers.get(String(input)[0]!)!;
    this.#attempts.push({ activity: 'pay', input, id, attempt, token, group });
    // The longest attempt times out.
    await sleep(dice.pick([0, 30, 60, 120, 120, 250]));
    check(!dice.oneIn(8), 'the payment has failed');
    return token;
  }

  async play(world: World): Promise<void> {
    const { cluster, dice, install, sleep, below } = (this.#world = world);
    const keys = dice.subset(2, 4, peerKeys);
    await Promise.all([...keys, ...idleKeys].map((key) => this.#send(startCommand(key))));
    await install(1, cluster.processes);
    await cluster.contextsOf('peer');
    if (this.#upgradesInMove) this.#chunksLeft = dice.between(1, 6);
    // There are few ids, so some events are duplicates.
    const jobs = dice.list(5, 10, () =>
      workCommand(
        dice.pick(keys),
        below(8),
        dice.list(1, 3, () => dice.pick(keys)),
      ),
    );
    const sometimes = (min: number, max: number, act: (n: number) => unknown) =>
      dice.list(min, max, (n) => sleep(below(loadMs)).then(() => act(n)));
    const workers = sometimes(0, dice.pick([0, 2]), () => this.#runWorker());
    await Promise.all([
      ...sometimes(jobs.length, jobs.length, (n) => this.#send(jobs[n])),
      ...sometimes(1, 4, () => this.#move(shardOf('peer', dice.pick([...keys, idleKeys[0]])))),
      ...sometimes(0, 4, () => this.#repair(dice.sample(repairCommands(keys)))),
      ...sometimes(0, 2, (n) =>
        this.#send(toStored(hazardCommand(n, dice.pick(hazardCostsMs), peerShards))),
      ),
      ...sometimes(0, this.#upgradesInMove ? 0 : 4, () =>
        this.#upgrade(dice.pick([2, 2, 3]), [dice.pick(this.#groups)]),
      ),
      ...workers,
      ...sometimes(0, this.#isOld ? 0 : 1, () => this.#deployEdits()),
      world.healed,
    ]);
    // The attempts of a lost worker wait for another, because they might kill a server too.
    if (workers.length > 0) await spawnWorker(world, world.codeOf(this.#edition), {});
    await this.#finish(jobs);
  }

  async #finish(jobs: readonly unknown[]): Promise<void> {
    const { cluster } = this.#world;
    await cluster.until(actorLawNames.progress, async () => {
      await Promise.all([this.#upgrade(3), this.#resumeAll()]);
      const late = cluster.groups.find((group) => cluster.storeOf(group).machinesVersion < 3);
      return late ? `${late} is not upgraded` : cluster.unfinishedMove;
    });
    await Promise.all(jobs.map((job) => this.#send(job)));
    // A job sends messages, so the jobs must have ended first.
    for (const { name, watch } of this.laws.toReversed())
      await cluster.until(name, () => this.#resumeAll().then(() => watch().allLeftAlone?.()));
    for (const { name, watch } of this.laws) {
      const problem = watch().ended?.(this.#history as Operation[]);
      if (problem !== undefined) throw new Violated(name, problem);
    }
    check(this.#history.length > 0 && this.#observer.peers.size > 0, 'no peer was seen');
  }

  /** A paused peer or a full outbox refuses an event. The invariants need only the results. */
  async #send(command: unknown): Promise<void> {
    await this.#world.connection.execute(command as never).then(
      (result) => this.#history.push({ input: { commands: [command] }, output: [result] }),
      () => {},
    );
  }

  get #groups(): readonly ActorConnection[] {
    return this.#world.connection.connections!() as ActorConnection[];
  }

  async #upgrade(release: number, groups = this.#groups): Promise<void> {
    const command = toStored({ kind: 'upgrade', release, since: 0 });
    await Promise.allSettled(groups.map((group) => group.execute(command as never)));
  }

  /** Moves a range that ends at the shard. Those of the fault `move` begin at theirs. */
  #move(shard: number): void {
    const { cluster, dice } = this.#world;
    cluster.moveAway(Math.max(0, shard - dice.pick([0, 0, 3])), shard);
  }

  async #repair(command: unknown): Promise<void> {
    const { dice, sleep, below } = this.#world;
    await this.#send(command);
    if (dice.oneIn(2)) this.#move(shardsOfRequest(command)[0]!);
    await sleep(below(500));
    await this.#resumeAll();
  }

  async #resumeAll(): Promise<void> {
    for (const { key, pause } of this.#observer.peers.values())
      if (pause !== undefined)
        await this.#send(toStored({ kind: 'repair', operation: 'resume', machine: 'peer', key }));
  }

  async #runWorker(): Promise<void> {
    const { codeOf, dice, sleep, below } = this.#world;
    const worker = await spawnWorker(this.#world, codeOf(1), { leaseMs: 700, drainMs: 100 });
    await sleep(below(loadMs));
    await (dice.oneIn(2) ? worker.cut() : worker.stop());
  }

  /** Gives edits to some processes, and then the same code to all, which may be a rollback. */
  async #deployEdits(): Promise<void> {
    const { cluster, dice, install, sleep, below } = this.#world;
    const { processes } = cluster;
    await install(1 + below(editionCount), dice.subset(1, processes.length, processes));
    await sleep(below(loadMs));
    this.#edition = 1 + below(editionCount);
    await install(this.#edition, processes);
  }
}
