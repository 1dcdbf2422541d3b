/**
 * The soak test, which qualifies a release. The billing application runs first, and then the store,
 * each under a paced load that a ledger checks (ledger.ts), through three phases:
 *
 * 1. The previous release is upgraded to the packed package (faults.ts).
 * 2. All faults follow in shuffled rounds, until half the time is over and each has taken effect.
 * 3. The faults spare one server and the worker, whose resources must level off (resources.ts). A
 *    restart would hide a leak.
 */
import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { freeBasePort } from '../../../cli/freePorts.js';
import { sleep } from '../../../cli/polling.js';
import { draw, textHash } from '../../../sim/random.js';
import { serverIdOf } from '../../harness/processCluster.js';
import { fetchShardsReport } from '../../shards/shardedCluster.js';
import { type Print, tableLines } from '../../table.js';
import type { KillOptions } from '../killOptions.js';
import { randomStreams } from '../randomStreams.js';
import { type Application, type Fault, pick, type Site, shuffled } from './application.js';
import { Billing } from './billing.js';
import { commonFaults, upgrade } from './faults.js';
import { type Installations, installReleases } from './installation.js';
import { Journal } from './journal.js';
import { type Batch, Ledger } from './ledger.js';
import { folderUsage, Resources, samplesMin } from './resources.js';
import { groups, portCount, SoakCluster } from './soakCluster.js';
import { storeApplication } from './store.js';
import { Timeline } from './timeline.js';

const appendsPerWriter = 10;
const appendPauseMs = 200;
/** The limit on unexplained waits that the servers and clients of the previous release keep. */
const upgradeStallMsMax = 5_000;
/** In the first round, a fault that has no effect is tried this many times. */
const attemptsMax = 6;
/** A run of at least this duration goes on until the trend of its resources can be judged. */
const trendDurationMsMin = 10 * 60_000;

/** Runs the scenario in `folder`, and returns a message for each violated guarantee. */
export async function runSoak(
  options: KillOptions,
  folder: string,
  print: Print,
): Promise<string[]> {
  const installations = await installReleases(folder);
  const { previous, candidate } = installations;
  const port = options.port ?? (await freeBasePort([...Array(2 * portCount + 1).keys()]));
  const timelinePath = join(folder, 'timeline.log');
  print(`From ${previous.version} to ${candidate.version}; seed ${options.seed}; ${timelinePath}`);
  const createSite = (name: string, basePort: number): Site => {
    const timeline = new Timeline((text) => {
      const line = `${new Date().toISOString()} ${name.padEnd(7)} ${text}`;
      appendFileSync(timelinePath, `${line}\n`);
      if (/^(?:fault|VIOLATED|stalled)/u.test(text)) print(line);
    });
    mkdirSync(join(folder, name));
    let [drawCount, keyCount] = [0, 0];
    return {
      timeline,
      cluster: new SoakCluster(join(folder, name), basePort, previous, timeline),
      ledger: new Ledger(timeline),
      random: (count) =>
        draw(options.seed, randomStreams.soak, textHash(name), drawCount++) % count,
      newKey: (prefix) => `${prefix}${keyCount++}`,
    };
  };
  const applications = {
    billing: (site: Site) => new Billing(site, installations, port + 2 * portCount),
    store: storeApplication,
  };
  // An error ends the run with a report, even if no caller waits for it yet.
  const stray = new Promise((_, reject) => process.on('uncaughtException', reject));
  let violations: string[] = [];
  for (const [index, [name, create]] of Object.entries(applications).entries()) {
    const site = createSite(name, port + index * portCount);
    const soak = new Soak(site, create(site));
    const errors = await Promise.race([
      soak.run(installations, options.minutes * 60_000),
      stray,
    ]).then(
      () => [],
      (error: Error) => [`the whole run ended early, during ${name}: ${error.stack}`],
    );
    violations = [...violations, ...soak.report(name, print), ...errors];
    if (errors.length > 0) break;
  }
  return violations;
}

/** Takes one application through the phases. */
class Soak {
  readonly #site: Site;
  readonly #application: Application;
  readonly #resources: Resources;
  #isLoaded = true;

  constructor(site: Site, application: Application) {
    this.#site = site;
    this.#application = application;
    this.#resources = new Resources(site.timeline);
  }

  async run(installations: Installations, durationMs: number): Promise<void> {
    const { cluster, ledger, timeline } = this.#site;
    const application = this.#application;
    const samplers = [
      setInterval(() => cluster.supervisor.noteProcessorTimes(), 2_000),
      setInterval(() => void timeline.sampleStates(() => cluster.describe()), 1_000),
    ].map((timer) => timer.unref());
    try {
      await this.#bootstrap();
      const workloads = [...this.#journalWorkloads(), ...application.workloads];
      const loads = workloads.map(async (writeBatch) => {
        while (this.#isLoaded) await ledger.add(await writeBatch());
      });
      await Promise.all([...loads, this.#runPhases(installations, durationMs)]);
      await ledger.close(() => application.auditor.keys());
      await cluster.command(['shards', 'check']);
      await application.stop();
      await cluster.killAll();
    } catch (error) {
      timeline.note(`ends early: ${(error as Error).message}`);
      for (const server of cluster.running)
        timeline.note(`status: ${JSON.stringify(await cluster.report(server).catch(String))}`);
      throw error;
    } finally {
      for (const timer of samplers) clearInterval(timer);
    }
  }

  /** Prints the summary, and returns the violations. */
  report(name: string, print: Print): readonly string[] {
    const { counts, longestUnexplainedMs, violations } = this.#site.timeline;
    const rows = [...counts.keys()].sort().map((what) => [what, String(counts.get(what))]);
    rows.push(['longest unexplained wait, ms', longestUnexplainedMs.toFixed(0)]);
    const levels = this.#resources.judge();
    const resourceLines =
      levels.length === 0
        ? ['The run was too short to show whether resources level off.']
        : tableLines(['lower quartile', 'first third', 'second', 'last'], levels);
    print(['', ...tableLines([name, 'count'], rows), '', ...resourceLines].join('\n'));
    return violations.map((line) => `${name}: ${line}`);
  }

  async #bootstrap(): Promise<void> {
    const { cluster } = this.#site;
    await cluster.startAll({ bootstrap: true });
    await cluster.until('the shards of both groups', async () => {
      const report = await fetchShardsReport(cluster.memberPorts[0]!);
      return report.groups.every(({ slots }) => slots === report.slotCount! / groups.length);
    });
    await cluster.untilReady();
    await this.#application.startClients();
  }

  /** Each pair of writers shares a journal, so that their order can be checked. */
  #journalWorkloads(): (() => Promise<Batch>)[] {
    const { timeline, newKey } = this.#site;
    const { writers, auditor } = this.#application;
    return Array.from({ length: writers.length / 2 }, (_, pair) => async () => {
      const style = pair % 2 === 0 ? 'plain' : 'copied';
      const journal = new Journal(newKey(style), style, auditor, timeline);
      const writing = writers.slice(2 * pair, 2 * pair + 2).map(async ({ client, kind }) => {
        for (let count = 0; count < appendsPerWriter; count++) {
          await timeline.retry(kind, `append to ${journal.key}`, async () => {
            const outcome = await journal.append(client);
            if (outcome.type !== 'done') throw new Error(outcome.reason);
          });
          await sleep(appendPauseMs);
        }
      });
      await Promise.all(writing);
      return journal;
    });
  }

  async #runPhases(installations: Installations, durationMs: number): Promise<void> {
    const [site, application] = [this.#site, this.#application];
    const { cluster, timeline } = site;
    const endMs = timeline.nowMs() + durationMs;
    await cluster.until('data', async () => timeline.countOf('appends done') >= 50);
    const { stallMsMax } = timeline;
    timeline.stallMsMax = upgradeStallMsMax;
    await upgrade(site, installations);
    await application.startClients();
    await timeline.pendingWaits();
    timeline.stallMsMax = stallMsMax;

    const faults = [...commonFaults(site, application), ...application.faults];
    for (const fault of shuffled(site, faults))
      for (let n = 0; n < attemptsMax && timeline.countOf(fault.name) === 0; n++)
        await this.#inject(fault);
    for (const fault of this.#rounds(faults, endMs - durationMs / 2)) await this.#inject(fault);

    site.survivor = pick(site, cluster.members);
    timeline.note(`faults spare ${serverIdOf(site.survivor)} from here on`);
    const sparingFaults = faults.filter(({ endsSurvivors }) => !endsSurvivors);
    await this.#measure();
    const countMin = durationMs >= trendDurationMsMin ? samplesMin : 0;
    for (const fault of this.#rounds(sparingFaults, endMs, countMin)) {
      await this.#inject(fault);
      await this.#measure();
    }
    this.#isLoaded = false;
    timeline.requireSometimes([...faults.map(({ name }) => name), ...application.requiredCounts]);
  }

  *#rounds(faults: readonly Fault[], endMs: number, countMin = 0): Generator<Fault> {
    for (let count = 0; ;) {
      for (const fault of shuffled(this.#site, faults)) {
        if (count++ >= countMin && this.#site.timeline.nowMs() >= endMs) return;
        yield fault;
      }
    }
  }

  async #inject(fault: Fault): Promise<void> {
    const { cluster, timeline, random } = this.#site;
    timeline.note(`fault: ${fault.name}`);
    if (await fault.run()) timeline.count(fault.name);
    else timeline.note('the fault had no effect');
    await cluster.untilReady();
    timeline.note('all servers are ready');
    // The next fault could end or excuse a stall that this one has caused.
    await timeline.pendingWaits();
    for (const server of cluster.members)
      this.#resources.checkLimits(serverIdOf(server), folderUsage(cluster.folderOf(server)));
    await sleep(random(1_000));
  }

  async #measure(): Promise<void> {
    const { cluster, survivor } = this.#site;
    const usages = {
      server: await cluster.usageOf(survivor!),
      ...(await this.#application.usage()),
    };
    for (const [owner, usage] of Object.entries(usages)) this.#resources.record(owner, usage);
    // A measurement pauses the survivor, and the next fault must not add its wait to that pause.
    await this.#site.timeline.pendingWaits();
  }
}
