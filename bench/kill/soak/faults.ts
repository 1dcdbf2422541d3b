/** The upgrade and the faults that both applications undergo. */
import { sleep } from '../../../cli/polling.js';
import { rangeContaining } from '../../../services/platform/sharding/shardable/shardRanges.js';
import { type ServerIndex, serverIdOf } from '../../harness/processCluster.js';
import { previousRelease } from '../../harness/release.js';
import { fetchShardsReport } from '../../shards/shardedCluster.js';
import type { AppendOutcome } from '../appending/appender.js';
import { alreadyMovedPattern } from '../shards/shardsRun.js';
import { type Application, type Fault, pick, type Site, shuffled } from './application.js';
import type { Installation, Installations } from './installation.js';
import { Journal, type JournalWriter } from './journal.js';
import { requireProgress } from './progress.js';
import { groups, maxMemoryBytes } from './soakCluster.js';

/** Upgrades with the level held, returns to the previous release, and upgrades for good. */
export async function upgrade(site: Site, { previous, candidate }: Installations): Promise<void> {
  const { cluster, timeline, random } = site;
  const oldLevel = previousRelease.featureLevel;
  const restart = async (to: Installation, isHeld: boolean, servers: readonly ServerIndex[]) => {
    timeline.note(`restarts with ${to.version}${isHeld ? ', held' : ''}`);
    cluster.installation = to;
    cluster.holdLevel = isHeld ? oldLevel : undefined;
    await cluster.rollingRestart(shuffled(site, servers));
    for (const server of servers) {
      const { release } = await cluster.report(server);
      if (release !== to.version) throw new Error(`${serverIdOf(server)} runs ${release}`);
    }
  };
  const tried = shuffled(site, cluster.members).slice(random(3));
  await restart(candidate, true, tried);
  await restart(previous, false, tried);
  timeline.count('downgrade');
  await restart(candidate, random(2) === 0, cluster.members);
  if (cluster.holdLevel !== undefined) await cluster.command(['finalize']);
  cluster.holdLevel = undefined;
  await cluster.untilAll(
    'the new level',
    ({ featureLevel: level }) => level!.active === level!.supported,
  );
  timeline.count('upgrade');
}

export function commonFaults(site: Site, application: Application): readonly Fault[] {
  return [
    { name: 'kill leader', run: () => killLeader(site) },
    { name: 'kill majority', run: () => killMajority(site) },
    { name: 'freeze', run: () => freeze(site, application) },
    { name: 'transfer', run: () => transfer(site) },
    { name: 'replace member', run: () => replaceMember(site) },
    { name: 'move', run: () => move(site) },
    { name: 'overload', run: () => overload(site, application) },
    { name: 'full memory', run: () => fillMemory(site, application) },
  ];
}

const mortals = ({ cluster, survivor }: Site): readonly ServerIndex[] =>
  cluster.members.filter((server) => server !== survivor);

async function crash({ cluster }: Site, servers: readonly ServerIndex[], downMs: number) {
  await Promise.all(servers.map((server) => cluster.kill(server)));
  await sleep(downMs);
  for (const server of servers) cluster.start(server);
  await cluster.untilListening(servers);
}

/** Every other time, kills one of `servers` in the middle of another fault. */
async function perhapsCrash(site: Site, servers = mortals(site)): Promise<void> {
  const [isSpared, delayMs, server] = [site.random(2) === 0, site.random(800), pick(site, servers)];
  if (isSpared) return;
  await sleep(delayMs);
  await crash(site, [server], 0);
  site.timeline.count('kill during another fault');
}

/** Returns how long a server is away. Some absences are long enough to show as a stall. */
const absenceMs = ({ random }: Site): number => (random(4) === 0 ? 7_000 : 500) + random(1_500);

async function killLeader(site: Site): Promise<boolean> {
  const [group, substitute] = [pick(site, groups), pick(site, mortals(site))];
  const { server, term } = await site.cluster.leaderOf(group);
  await crash(site, [server === site.survivor ? substitute : server], absenceMs(site));
  return (await site.cluster.leaderOf(group)).term > term;
}

/** Kills two servers, or all three. */
async function killMajority(site: Site): Promise<boolean> {
  const servers = shuffled(site, mortals(site)).slice(0, 2 + site.random(2));
  const { cluster, timeline } = site;
  await timeline.excusing('all', () => crash(site, servers, absenceMs(site)));
  // The fault also explains the replay of a leader's log, but not a slow election.
  for (const group of groups) {
    const { server } = await cluster.leaderOf(group);
    const { lastIndex } = await cluster.report(server, group);
    const subject = `the replay of ${group}`;
    let applied = 0;
    const replay = () =>
      cluster.until(subject, async () => {
        applied = (await cluster.report(server, group)).lastApplied;
        return applied >= lastIndex;
      });
    await timeline.excusing('all', () => requireProgress(timeline, subject, () => applied, replay));
  }
  return true;
}

/** Freezes a leader at least until the others have elected one, and later sometimes any server. */
async function freeze(site: Site, application: Application): Promise<boolean> {
  const { cluster, timeline } = site;
  const group = pick(site, groups);
  const leader = await cluster.leaderOf(group);
  const isAnyServer = timeline.countOf('freeze') > 0 && site.random(3) === 0;
  const server = isAnyServer ? pick(site, cluster.members) : leader.server;
  const boundWaits = application.waitsBoundTo?.(cluster.clientPorts[server]!) ?? [];
  await timeline.excusing(boundWaits, async () => {
    timeline.note(`${serverIdOf(server)} is frozen`);
    cluster.suspend(server);
    await sleep(500 + absenceMs(site));
    await cluster.leaderOf(group, cluster.otherMembers(server));
    cluster.resume(server);
    timeline.note(`${serverIdOf(server)} continues`);
  });
  return (await cluster.leaderOf(group)).term > leader.term;
}

async function transfer(site: Site): Promise<boolean> {
  const { cluster } = site;
  const group = pick(site, groups);
  const { server, term } = await cluster.leaderOf(group);
  const target = serverIdOf(pick(site, cluster.otherMembers(server)));
  await cluster.command(['transfer', `--to=${target}`, `--group=${group}`]);
  return (await cluster.leaderOf(group)).term > term;
}

/** Replaces a server that is lost, or one that runs. */
async function replaceMember(site: Site): Promise<boolean> {
  const [old, ...others] = shuffled(site, mortals(site));
  const isLost = site.random(3) === 0;
  if (isLost) await site.cluster.kill(old!);
  await site.cluster.replace(old!, async () => (isLost ? undefined : perhapsCrash(site, others)));
  return true;
}

/** Moves up to a quarter of the shards to the group that lacks the first of them. */
async function move(site: Site): Promise<boolean> {
  const { cluster, random } = site;
  const fetchReport = () =>
    cluster.until('the shards', async () => {
      const report = await fetchShardsReport(cluster.memberPorts[0]!);
      return report.groups.every(({ error }) => error === null) && report;
    });
  const before = await fetchReport();
  const slotCount = before.slotCount!;
  const first = random(slotCount);
  const last = Math.min(slotCount - 1, first + random(slotCount / 4));
  const { name } = before.groups.find(({ ranges }) => !rangeContaining(ranges, first))!;
  const moving = cluster.command(['shards', 'move', `${first}-${last}`, name], alreadyMovedPattern);
  await Promise.all([moving, perhapsCrash(site)]);
  const after = await fetchReport();
  return after.groups.find(({ ranges }) => rangeContaining(ranges, first))?.name === name;
}

/** Sends growing bursts of costly appends, until one outlasts the default timeout. */
async function overload(site: Site, application: Application): Promise<boolean> {
  const { timeline, ledger, newKey } = site;
  const journals: Journal[] = [];
  let isOverloaded = false;
  const flood = async (client: JournalWriter): Promise<void> => {
    for (let size = 1; size <= 64 && !isOverloaded; size *= 2) {
      const [startMs, appends]: [number, Promise<AppendOutcome>[]] = [performance.now(), []];
      while (appends.length < 100 * size) {
        const journal = new Journal(newKey('flood'), 'costly', application.auditor, timeline);
        journals.push(journal);
        for (let n = 0; n < 100; n++) appends.push(journal.append(client));
      }
      const { length } = (await Promise.all(appends)).filter(
        (outcome) => outcome.type === 'notDone' && /overload/iu.test(outcome.reason),
      );
      timeline.note(`${length} of ${appends.length} appends were refused`);
      timeline.count('refusals for overload', length);
      isOverloaded = length > 0 || performance.now() - startMs > 5_000;
    }
  };
  const successes = () => timeline.countOf('appends done');
  await timeline.excusing('all', () =>
    requireProgress(timeline, 'the flood', successes, () => application.withBulkClient(flood)),
  );
  await ledger.retire(journals);
  return isOverloaded;
}

/** Adds large values until they are refused, keeps the memory full for a while, and frees it. */
async function fillMemory(site: Site, application: Application): Promise<boolean> {
  const { timeline, ledger, newKey, random } = site;
  const ballast = 'x'.repeat(200_000);
  const journals: Journal[] = [];
  let refusals = 0;
  const fill = async (client: JournalWriter, refusalsMax: number): Promise<void> => {
    while (refusals < refusalsMax && journals.length * ballast.length < 3 * maxMemoryBytes) {
      const journal = new Journal(newKey('ballast'), 'plain', application.auditor, timeline);
      journals.push(journal);
      const outcome = await journal.append(client, ballast);
      if (outcome.type === 'notDone' && /memory/u.test(outcome.reason)) refusals++;
    }
  };
  await application.withBulkClient((client) => fill(client, 1));
  const holdAndFree = async (): Promise<void> => {
    await application.withBulkClient((client) => fill(client, 8));
    timeline.note(`${refusals} of ${journals.length} large values were refused`);
    await Promise.all([sleep(500 + random(2_000)), perhapsCrash(site)]);
    await ledger.retire(journals);
  };
  const progress = () => journals.length + timeline.countOf('batches removed');
  await timeline.excusing('all', () =>
    requireProgress(timeline, 'full memory', progress, holdAndFree),
  );
  return refusals > 0;
}
