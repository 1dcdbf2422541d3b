/**
 * The workload of the search `sessions` that follows the runbook. An incident strikes a cluster of
 * three, which must react as the manual says. After the documented remedy, every member must hold
 * exactly the acknowledged commands.
 */
import { promisify } from 'node:util';
import { surveyFolder } from '../../../../actors/membership/inspectDataFolder.js';
import {
  isSoleMember,
  recoverAsSoleMember,
  validateRecovery,
} from '../../../../actors/membership/recovery.js';
import { skipEntry } from '../../../../actors/membership/skipEntry.js';
import { bootstrapServer } from '../../../../actors/server.js';
import { clusterName } from '../../../../testSupport/virtualNode/networks.js';
import { fatalId, RunbookCluster, type Site } from './nodeRunbookCluster.js';

const law = 'Remedies Work';
const ignore = (): void => {};
const diskError = (code: string): Error => Object.assign(new Error(code), { code });
const survey = async ({ disk }: Site) => (await promisify(surveyFolder)(disk))!;
const skip = ({ disk }: Site, index: number) => promisify(skipEntry)(disk, index);
const conditionsOf = ({ events }: Site) =>
  events.flatMap((event) => (event.type === 'diskChanged' ? event.disk : []));

const incidents = [
  fillDisks,
  breakDisk,
  damageSnapshot,
  emptyFolder,
  restoreOldCopies,
  applyFatalEntry,
  moveServers,
  cutCables,
  startWrongly,
];

/** Plays one run. Returns a description of what went wrong, if anything did. */
export async function playRunbook(seed: number): Promise<string | undefined> {
  const cluster = new RunbookCluster(seed);
  const { dice } = cluster;
  let stage = 'the start';
  // A server that fails prints its error.
  const { error } = console;
  console.error = ignore;
  const violation = await cluster
    .run(async () => {
      await cluster.begin();
      await cluster.verify();
      for (const incident of dice.subset(2, 2, incidents)) {
        stage = incident.name;
        await incident(cluster, dice.pick(cluster.members));
        await cluster.verify();
      }
      await cluster.stopAll();
    })
    .finally(() => (console.error = error));
  return violation && `${violation} (${stage})`;
}

/** A server reports a full disk for as long as it is full, and then continues without a restart. */
async function fillDisks(cluster: RunbookCluster, victim: Site): Promise<void> {
  const { dice } = cluster;
  const sites = dice.oneIn(3) ? cluster.members : [victim];
  const healthy = cluster.members.filter((site) => !sites.includes(site));
  // A copy-on-write file system has no space even within a preallocated file.
  const failingKind = dice.pick([undefined, undefined, 'write', 'sync']);
  for (const site of sites) {
    site.events = [];
    site.disk.capacityBytes = 0;
    site.fault = (kind) => (kind === failingKind ? diskError('ENOSPC') : undefined);
  }
  const isFull = (site: Site) => conditionsOf(site).includes('full');
  await cluster.until(law, 'a full disk is reported', async () => {
    await (healthy.length > 0 ? cluster.write(healthy) : cluster.tryWrite(victim, 100));
    return sites.some(isFull);
  });
  await cluster.tryWrite(victim, 100);
  await cluster.sleep(dice.pick([10, 1_200]));
  if (healthy.length > 0) await Promise.all([cluster.leader(healthy), cluster.write(healthy)]);
  for (const site of sites) {
    if (isFull(site)) cluster.checkEqual(law, 'the disk', conditionsOf(site), ['full']);
    [site.fault, site.disk.capacityBytes] = [undefined, Number.POSITIVE_INFINITY];
  }
  const isWell = (site: Site) => (conditionsOf(site).at(-1) ?? 'ok') === 'ok';
  await cluster.until(law, 'the free space is noticed', () => sites.every(isWell));
}

/** Stops a server, and lets the others drop the entries that it needs. */
async function leaveBehind(cluster: RunbookCluster, site: Site): Promise<void> {
  const others = cluster.without(site);
  await site.server.stop();
  for (const _ of others) await cluster.write(others);
  for (const { server } of others) await server.takeSnapshot();
}

/** One operation fails. A server stops if that concerns its log, and a restart is the remedy. */
async function breakDisk(cluster: RunbookCluster, site: Site): Promise<void> {
  const { dice } = cluster;
  const isLog = dice.oneIn(2);
  if (!isLog) {
    await leaveBehind(cluster, site);
    await site.start();
  }
  let countdown = dice.between(0, 9);
  site.fault = (_kind, file) =>
    file.startsWith('wal-') === isLog && countdown-- === 0 ? diskError('EIO') : undefined;
  for (let count = 0; count < 4; count++) {
    await cluster.tryWrite(site, 500);
    await site.server.takeSnapshot().catch(ignore);
  }
  site.fault = undefined;
  await cluster.sleep(20);
  if (isLog) cluster.checkEqual(law, 'a failure', site.failure !== undefined, countdown < 0);
  if (site.failure === undefined) return;
  await cluster.checkRejects(law, site.server.query(0), /^RAFT_STOPPED notDone/u);
  await cluster.checkRejects(law, site.server.takeSnapshot(), /^RAFT_STOPPED notDone/u);
  await site.server.stop();
  await site.start();
}

/** A stopped server refuses a damaged snapshot. A leader replaces one when a follower needs it. */
async function damageSnapshot(cluster: RunbookCluster, lagging: Site): Promise<void> {
  const { dice } = cluster;
  await leaveBehind(cluster, lagging);
  const site = await cluster.leader();
  const [{ disk }, isStopped] = [site, dice.oneIn(2)];
  if (isStopped) await site.server.stop();
  const image = disk.image();
  const name = [...image.keys()].findLast((file) => file.endsWith('.snap'))!;
  const bytes = image.get(name)!;
  for (let count = isStopped ? 6 : 1; count > 0; count--) {
    const offset = dice.between(0, bytes.length - 1);
    if (dice.oneIn(3)) disk.truncate(name, offset);
    else disk.overwrite(name, offset, Uint8Array.of(bytes[offset]! ^ dice.between(1, 255)));
    if (!isStopped) break;
    await cluster.checkRejects('Whole Recovery', survey(site), /snapshot/u);
    await cluster.checkRejects('Whole Recovery', site.start(), /snapshot/u);
    await site.server.stop();
    disk.restoreImage(image);
  }
  if (isStopped) await site.start();
  await lagging.start();
}

/** Founders and later members alike reject a server that has lost its folder. */
async function emptyFolder(cluster: RunbookCluster, site: Site): Promise<void> {
  await cluster.sleep(300);
  await site.server.stop();
  site.disk.restoreImage(new Map());
  await site.initialize();
  for (const other of cluster.dice.subset(0, 1, cluster.without(site))) {
    await other.server.stop();
    await other.start();
  }
  await cluster.sleep(10);
  await cluster.checkExcluded('Own Folder', site);
  await cluster.add(site);
}

/** The leader repairs one old copy. A majority of them must not overwrite the last good log. */
async function restoreOldCopies(cluster: RunbookCluster): Promise<void> {
  await cluster.sleep(10);
  const witness = await cluster.leader();
  const sites = cluster.dice.subset(1, 2, cluster.without(witness));
  const images = sites.map(({ disk }) => disk.image());
  for (let count = 0; count < 3; count++) await cluster.verify();
  await (sites.length === 1 ? sites[0]!.server.stop() : cluster.stopAll());
  for (const [n, site] of sites.entries()) {
    site.disk.restoreImage(images[n]!);
    await site.start();
  }
  if (sites.length === 1) {
    const isReported = () => witness.events.some(({ type }) => type === 'entriesForgotten');
    return cluster.until(law, 'the old copy is reported', isReported);
  }
  await cluster.leader(sites);
  await witness.start();
  await cluster.until(law, 'the server with the lost entries stops', () => !!witness.failure);
  await cluster.checkRejects(law, Promise.reject(witness.failure!), /^RAFT_COMMITTED_LOST/u);
  await cluster.stopAll();
  await recoverFrom(cluster, witness);
}

async function recoverFrom(cluster: RunbookCluster, site: Site): Promise<void> {
  const before = await survey(site);
  const recover = promisify((done: (error?: Error) => void) =>
    recoverAsSoleMember(site.store(), before, done),
  );
  cluster.checkEqual(law, 'the obstacle', validateRecovery(before), undefined);
  await recover();
  await cluster.checkRejects(law, recover(), /meanwhile/u);
  const surveys = [before, await survey(site)];
  cluster.checkEqual(law, 'being alone', surveys.map(isSoleMember), [false, true]);
  cluster.members = [site];
  await site.start();
  await cluster.write();
  while (cluster.members.length < 3) await cluster.add();
}

/** A server names the entry in which it has died twice. Members that skip it exclude the others. */
async function applyFatalEntry(cluster: RunbookCluster, last: Site): Promise<void> {
  const { server } = await cluster.leader();
  if (cluster.dice.oneIn(2)) server.propose({ id: fatalId });
  else last.server.execute({ id: fatalId }).catch(ignore);
  const hasDied = new Set<Site>();
  let index = 0;
  await cluster.until(law, 'a server dies twice', async () => {
    const site = cluster.members.find(({ death }) => death !== undefined);
    if (site === undefined) return false;
    index = await site.death!;
    const [named, isRepeated] = [[] as number[], hasDied.has(site)];
    site.disk.onReport = (line) => named.push(Number(/in entry (\d+)/u.exec(line)?.[1]));
    hasDied.add(site);
    await site.start();
    cluster.checkEqual(law, 'the reported entries', named, isRepeated ? [index] : []);
    return isRepeated;
  });
  await cluster.stopAll();
  for (const site of cluster.without(last)) {
    await cluster.checkRejects(law, skip(site, 1), /only commands|its snapshot includes/u);
    for (let count = cluster.dice.between(1, 2); count > 0; count--) await skip(site, index);
    await site.start();
  }
  await cluster.checkExcluded('Equal State', last);
  await last.death;
  await skip(last, index);
  await last.start();
}

/** Servers move, alone or all at once. The operator may record a wrong address, and correct it. */
async function moveServers(cluster: RunbookCluster, site: Site): Promise<void> {
  const { dice } = cluster;
  const record = async (move: Record<string, string>): Promise<void> => {
    await cluster.write(cluster.without(site));
    await dice.pick(cluster.without(site)).server.changeMembers({ move });
  };
  for (const step of dice.subset(2, 3, ['one', 'all', 'typo'])) {
    if (step === 'one') {
      await site.server.stop();
      site.address = cluster.newAddress();
      await site.start();
    } else if (step === 'all') {
      await cluster.stopAll();
      for (const member of cluster.members) member.address = cluster.newAddress();
      for (const member of cluster.members) {
        member.peers = cluster.addresses;
        await member.start();
      }
    } else {
      if ((await cluster.leader()) === site) await site.server.transferLeadership();
      await record({ [site.id]: cluster.newAddress() });
      await cluster.sleep(dice.pick([1, 300, 300]));
    }
    await record(step === 'all' ? cluster.addresses : { [site.id]: site.address });
    await cluster.verify();
  }
}

/** All connections fall silent for good, and none is closed. The servers must open new ones. */
async function cutCables(cluster: RunbookCluster): Promise<void> {
  for (const socket of cluster.sockets.sockets) socket.isCut = true;
}

/** A start that fails or is interrupted, or a second bootstrap, leaves the folder usable. */
async function startWrongly(cluster: RunbookCluster, site: Site): Promise<void> {
  const [{ dice }, { id, address }] = [cluster, site];
  if (dice.oneIn(2)) await site.server.takeSnapshot();
  await site.server.stop();
  await site.initialize();
  // Only the identity of a founder names the initial members.
  const otherMembers = id in site.founders ? [{ servers: { s99: address } }] : [];
  const mistake = dice.pick([{ id: 's99' }, { cluster: 'other' }, ...otherMembers]);
  const member = {
    id,
    cluster: clusterName,
    servers: site.founders,
    store: site.store(),
    ...mistake,
  };
  await cluster.checkRejects('Own Folder', bootstrapServer(member), /^RAFT_WRONG_CLUSTER/u);
  for (const wrong of [cluster.without(site)[0]!.address, 'no port']) {
    site.address = wrong;
    await cluster.checkRejects(law, site.start(), /port/u);
    await site.server.stop();
  }
  site.address = address;
  for (let count = 0; count < 6; count++) {
    const started = site.start().catch(ignore);
    await cluster.sleep(dice.between(0, 20) / 10);
    await Promise.all([site.server.stop(), started]);
  }
  await site.start();
}
