/**
 * Generated edits are deployed and rolled back while work is in flight, and instances are paused.
 *
 * An orderly run follows the manual: the check, the workers, then one server after another. In the
 * other runs, any process gets any edition at any time, and an orderly deploy comes last; or
 * a deploy reaches one group and is rolled back.
 *
 * Parts:
 * - `editions.ts`: the edits.
 * - `deskMachines.ts`: the machines of an edition, which check each payload that they handle.
 * - `deskClients.ts`: the load, and the count of events and messages at the end.
 * - `deployLaws.ts`: the invariants.
 */
import type { ActorAdmin } from '../../../../../../services/platform/operations/admin/actorAdmin.js';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { findUnfitInstances } from '../../../../../../services/replicated/admin/findUnfitInstances.js';
import { definitionOf, type Replicated } from '../../../../../../services/replicated/replicate.js';
import { startWorker } from '../../../../../../services/replicated/server/client/nodeWorker.js';
import { chartSetOf } from '../../../../../../services/replicated/step/adapting/skeleton.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { groupNames, type HostCluster } from '../../hostCluster.js';
import type { Workload, World } from '../../world.js';
import { deployLaws } from './deployLaws.js';
import { DeskClients, deskKeys } from './deskClients.js';
import { type DeskHost, deskMachines, type Payload } from './deskMachines.js';
import { drawEditions, type Edition, isOrdinary, logicsOf } from './editions.js';

export function deskWorkload(dice: Dice): Workload {
  const editions = drawEditions(dice);
  let run: DeployRun | undefined;
  const host: DeskHost = {
    schedule: (ms, done) => run!.world.cluster.clock.schedule(ms, done),
    onPayload: (...args) => run?.checkPayload(...args),
  };
  const code = editions.map((edition) => deskMachines(edition, host));
  return {
    code: (edition) => code[edition]!,
    programs: { [deployLaws.progress]: (world) => (run = new DeployRun(world, editions)).play() },
    describe: () => run?.describe() ?? [],
  };
}

/** Ends a run whose further course the manual leaves to the operator. */
class Excused extends Error {}

/** Stops a deploy after which no server of a group has code that its instances fit. */
class Stranded extends Error {}

class DeployRun {
  readonly world: World;
  readonly #dice: Dice;
  readonly #editions: readonly Edition[];
  readonly #code: readonly Replicated<any>[];
  readonly #cluster: HostCluster;
  readonly #clients: DeskClients;
  readonly #admin: ActorAdmin;
  /** The edition of each server process. */
  readonly #servers: Edition[];
  /** For each worker, the function that ends it. */
  readonly #workers: (() => void)[];
  /** Whether some activity has `workerOnly`. */
  readonly #needsWorker: boolean;
  /** What the operator has done, for the description of a failure. */
  readonly #story: string[] = [];
  /** Whether some server has got code that an instance may not fit. */
  #isRisky = false;
  #disturbanceCount = 0;

  constructor(world: World, editions: readonly Edition[]) {
    const { dice } = world;
    [this.world, this.#dice, this.#cluster, this.#editions] = [
      world,
      dice,
      world.cluster,
      editions,
    ];
    this.#code = editions.map(({ number }) => world.codeOf(number));
    this.#servers = this.#cluster.processes.map(() => this.#editions[0]!);
    this.#needsWorker = logicsOf(this.#editions.at(-1)!).some((it) => it.isWorkerOnly);
    this.#workers = dice.list(this.#needsWorker ? 1 : 0, this.#needsWorker ? 2 : 1, () => () => {});
    this.#clients = new DeskClients(this.#cluster, dice, ({ number }) => this.#code[number]!);
    this.#admin = actorAdmin(this.#cluster.connect());
  }

  async play(): Promise<void> {
    await this.#main().catch((error: unknown) => {
      if (!(error instanceof Excused)) throw error;
      this.world.reach(error.message);
      this.#cluster.end();
    });
  }

  describe(): readonly string[] {
    const edits = this.#editions
      .slice(1)
      .map((it) => `edition ${it.number}: ${it.edits.join(', ')}${it.before ? '; `before`' : ''}`);
    const desks = this.#clients.desks.map(
      ({ address, activities }) => `${address} runs ${JSON.stringify(activities)}`,
    );
    return [...edits, ...this.#story, ...desks];
  }

  async #main(): Promise<void> {
    const dice = this.#dice;
    let current = this.#editions[0]!;
    this.#startWorkers(current);
    await this.#clients.probe(current);
    if (dice.oneIn(3)) await this.#clients.connectWithoutCode(dice.pick(this.#editions));
    const unversioned = this.#editions.findLast(({ version }) => version === 1)!;
    this.#clients.order(unversioned);
    if (unversioned.lastType > 0 && dice.oneIn(3)) return this.#deployAndRollBack(unversioned);
    const isOrderly = dice.oneIn(2);
    if (!isOrderly) await this.#deployAtRandom();
    for (let count = isOrderly ? dice.between(1, 3) : 1; count > 0; count--) {
      const version = Math.max(...this.#servers.map((it) => it.version));
      const candidates = this.#editions.filter((it) => it.version >= version);
      const others = candidates.filter((it) => this.#servers.some((other) => other !== it));
      if (others.length === 0 && isOrderly) break;
      current = dice.pick(others.length > 0 ? others : candidates);
      await this.#deployOrRepeat(current);
    }
    await this.#finish(current);
  }

  async #finish(edition: Edition): Promise<void> {
    await this.world.healed;
    const outcomes = await this.#clients.finish(edition);
    if (outcomes.includes('ignored')) this.world.reach('an unknown event was sent again');

    this.world.reach('all work has ended');
  }

  checkPayload(kind: string, actual: Payload | undefined, expected: Payload): void {
    if (actual?.madeBy !== expected.madeBy) this.world.reach(`converted: ${kind}`);
    const isForOther = actual?.meantFor !== expected.meantFor;
    if (!isForOther && actual.version === expected.version) return;
    const handler = `${expected.meantFor} of version ${expected.version ?? 'any'}`;
    const detail = `the handler of ${handler} got the ${kind} ${JSON.stringify(actual)}`;
    this.#cluster.fail(new Violated(deployLaws[isForOther ? 'logic' : 'version'], detail));
  }

  // ---- the operator

  async #deployOrRepeat(edition: Edition): Promise<void> {
    try {
      await this.#deploy(edition);
    } catch (error) {
      if (!(error instanceof Stranded)) throw error;
      this.world.reach('a deploy was stopped and repeated');
      await this.#restoreActiveCode();
      await this.#deployOrRepeat(edition);
    }
  }

  /** Deploys as the manual says. The load goes on until the last server has restarted. */
  async #deploy(edition: Edition): Promise<void> {
    const [dice, cluster] = [this.#dice, this.#cluster];
    const from = this.#servers[0]!.number;
    const passed = this.#editions.slice(from + 1, edition.number + 1);
    this.#isRisky ||=
      edition.number < from ||
      !isOrdinary(edition, this.#editions[from]!) ||
      !passed.every((it) => isOrdinary(it, this.#editions[it.number - 1]!));
    await this.#load(4, 8);
    await this.#until(() => this.#check(edition));
    this.#note(`the check accepts edition ${edition.number}`);
    const mayNeedOld = this.#isRisky && this.#needsWorker;
    const oldWorkers = mayNeedOld
      ? this.#workers.splice(0, Number.POSITIVE_INFINITY, () => {})
      : [];
    this.#startWorkers(edition);
    const { length } = cluster.processes;
    for (const process of dice.subset(length, length, cluster.processes)) {
      if (dice.oneIn(length)) this.#disturb();
      await this.#load(1, Math.ceil(12 / length));
      await this.#restart(process, edition);
      await this.#until(() => cluster.whyUnready(process));
    }
    await this.#load(1, 4);
    await this.#until(() => (this.#disturbanceCount > 0 ? 'a resume hangs' : undefined));
    await this.#until(async () => {
      const numbers = await this.#clients.probe(edition);
      if (numbers.every((number) => number === edition.number)) return undefined;
      return `events are handled by the editions ${numbers.join(', ')}`;
    });
    for (const end of oldWorkers) end();
    if (edition.number < from) this.world.reach('a rollback has finished');
  }

  /** Returns why `actors check` refuses an edition. */
  async #check(edition: Edition): Promise<string | undefined> {
    const report = await findUnfitInstances(this.#code[edition.number]!, this.#admin).catch(String);
    if (typeof report === 'string') {
      // One group has run an edition with a conversion that the other group would skip.
      const skipped = /migratePayloads\.desk\.events\.\D+(\d+)$/u.exec(report);
      if (this.#isRisky && Number(skipped?.[1]) > edition.lastType)
        throw new Excused('the check has refused to skip a conversion');
      return report;
    }
    if (report.unfit.length === 0) return undefined;
    const refusal = `the check refuses edition ${edition.number}: ${report.unfit[0]!.reason}`;
    if (!this.#isRisky) throw new Violated(deployLaws.progress, refusal);
    this.world.reach('the check has refused an edit');
    return refusal;
  }

  /** Gives an edition to one group, and takes it back while the messages of that edition wait. */
  async #deployAndRollBack(edition: Edition): Promise<void> {
    const [dice, cluster, first] = [this.#dice, this.#cluster, this.#editions[0]!];
    const processes = cluster.processesOf(dice.pick(groupNames));
    for (const process of processes) await this.#restart(process, edition);
    await cluster.sleep(400);
    const pausing = dice.subset(1, 2, deskKeys).map((key) => this.#pause(key, 1_200));
    await cluster.sleep(dice.pick([30, 200]));
    for (const process of processes) await this.#restart(process, first);
    await Promise.all(pausing);
    await this.#finish(first);
  }

  async #deployAtRandom(): Promise<void> {
    const [dice, cluster] = [this.#dice, this.#cluster];
    this.#isRisky = true;
    for (let count = dice.between(3, 7); count > 0; count--) {
      const edition = dice.pick(this.#editions);
      if (dice.oneIn(2)) this.#disturb();
      for (const n of this.#workers.keys())
        if (dice.oneIn(3)) this.#startWorker(n, dice.pick(this.#editions));
      await this.#load(2, 6);
      const processes = cluster.processesOf(dice.pick(groupNames));
      for (const process of dice.subset(1, processes.length, processes))
        await this.#restart(process, edition);
      await cluster.sleep(dice.pick([0, 100, 400]));
    }
    await this.#restoreActiveCode();
  }

  /** Gives each group's active edition to its servers and to a worker, so that its work can end. */
  async #restoreActiveCode(): Promise<void> {
    const cluster = this.#cluster;
    let active: Edition[];
    do {
      active = groupNames.map((group) => this.#activeEdition(group));
      for (const process of cluster.processes) {
        const groups = cluster.groupsOf(process);
        const edition = active[groupNames.indexOf(groups[process % groups.length] as never)]!;
        if (this.#servers[process] !== edition) await this.#restart(process, edition);
      }
      await cluster.sleep(400);
    } while (groupNames.some((group) => !this.#hasActiveCode(group)));
    if (this.#workers.length > 0) for (const [n, it] of active.entries()) this.#startWorker(n, it);
  }

  #isActive({ number }: Edition, group: string): boolean {
    const { id } = chartSetOf(definitionOf(this.#code[number]!).codeVersions.newest);
    return id === this.#cluster.storeOf(group).charts?.packed.active.id;
  }

  #activeEdition(group: string): Edition {
    return this.#editions.find((it) => this.#isActive(it, group))!;
  }

  #hasActiveCode(group: string): boolean {
    const has = (edition: Edition | undefined): boolean =>
      edition !== undefined && (this.#isActive(edition, group) || has(edition.before));
    return this.#cluster.processesOf(group).some((process) => has(this.#servers[process]));
  }

  /** Waits for a step of a deploy. Instances may stop fitting a risky edit after its check. */
  #until(findProblem: Parameters<HostCluster['until']>[1]): Promise<void> {
    const cluster = this.#cluster;
    return cluster.until(deployLaws.progress, async () => {
      const problem = await findProblem();
      if (problem === undefined || !this.#isRisky) return problem;
      const isStranded = (group: string) =>
        !this.#hasActiveCode(group) &&
        cluster.processesOf(group).some((it) => cluster.whyUnready(it)?.startsWith('cannot run'));
      if (groupNames.some(isStranded)) throw new Stranded();
      if (this.#clients.desks.some(({ failure }) => failure?.refusedBy !== undefined))
        throw new Excused('an instance has stopped fitting');
      await this.#clients.nudge(this.#editions[0]!);
      return problem;
    });
  }

  #restart(process: number, edition: Edition): Promise<unknown> {
    this.#note(`process ${process} gets edition ${edition.number}`);
    this.#servers[process] = edition;
    return this.world.install(edition.number, [process]);
  }

  #startWorkers(edition: Edition): void {
    for (const n of this.#workers.keys()) this.#startWorker(n, edition);
  }

  /** Replaces a worker. The previous one is killed, or finishes its attempts first. */
  #startWorker(n: number, edition: Edition): void {
    this.#note(`worker ${n} gets edition ${edition.number}`);
    let isAlive = true;
    const connection = this.#cluster.connect(() => isAlive);
    const options = { leaseMs: 2_000, concurrency: this.#dice.pick([2, 64]), log() {} };
    const worker = startWorker(this.#code[edition.number]!, connection, options);
    const kill = () => void (isAlive = false);
    this.#workers[n]?.();
    this.#workers[n] = this.#dice.oneIn(4) ? kill : () => void worker.stop().then(kill);
  }

  // ---- load and disturbances

  async #load(min: number, max: number): Promise<void> {
    const dice = this.#dice;
    dice.list(min, max, () =>
      this.#clients.call(dice.pick(dice.oneIn(2) ? this.#editions : this.#servers)),
    );
    await this.#cluster.sleep(dice.pick([5, 20, 60, 250]));
  }

  #disturb(): void {
    const [key, ms] = [this.#dice.pick(deskKeys), this.#dice.pick([300, 1_200])];
    if (this.#dice.oneIn(2)) return;
    this.#note(`${key} is paused for ${ms} ms`);
    this.#disturbanceCount++;
    void this.#pause(key, ms).then(() => this.#disturbanceCount--);
  }

  async #pause(key: string, ms: number): Promise<void> {
    const instance = { machine: 'desk', key };
    const repair = async (action: 'pause' | 'resume'): Promise<void> => {
      for (; ; await this.#cluster.sleep(300)) {
        await this.#admin[action](instance).catch(String);
        const desk = this.#clients.desks.find(({ address }) => address === `desk/${key}`);
        if (action === 'pause' || (desk !== undefined && desk.pause === undefined)) return;
      }
    };
    await repair('pause');
    this.#dice.list(1, 3, () => this.#clients.call(this.#editions[0]!, key));
    await this.#cluster.sleep(ms);
    await repair('resume');
  }

  #note(line: string): void {
    this.#story.push(`${Math.round(this.#cluster.clock.monotonicMs())} ms: ${line}`);
  }
}
