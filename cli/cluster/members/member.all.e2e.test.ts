/** Tests the membership commands on a cluster of three servers, one of which loses its folder. */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { MembersChange } from '../../../actors/membersFormat.js';
import { eventually } from '../../../testSupport/eventually.js';
import { freePorts } from '../../freePorts.js';
import { addressesValue } from '../../optionValues.js';
import { type CommandRun, TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { outputOf } from '../../testSupport/inProcess.fixture.js';
import { ServeCluster, type ServeClusterMember } from '../../testSupport/serveCluster.fixture.js';
import { sendRedisCommands } from '../client/redisClient.js';
import { changeMembers, listMembers } from './member.js';

const loopback = '127.0.0.1';

let workspace: TempWorkspace;
let cluster: ServeCluster;
/** The Raft and Redis ports of s4, and a port on which nothing listens. */
let ports: readonly [raft: number, redis: number, unused: number];

beforeAll(async () => {
  workspace = new TempWorkspace();
  cluster = await ServeCluster.create(workspace, 3);
  for (const server of cluster.servers) cluster.serve(server);
  await cluster.leader();
  ports = (await freePorts(3)) as unknown as typeof ports;
});

afterAll(async () => {
  cluster.closeClients();
  await workspace.remove();
});

const addressAt = (port: number) => `${loopback}:${port}`;
const options = () => ({ connect: addressesValue(cluster.connect) });

const applyChange = (change: MembersChange) => outputOf(() => changeMembers(change, options()));
const list = () => outputOf(() => listMembers({ ...options(), json: true }));

/** Starts a server with `--join`. */
function startJoining(
  id: string,
  [raft, redis]: readonly number[],
  ...extraArgs: string[]
): CommandRun {
  const contacts = cluster.servers.map(({ raftPort }) => addressAt(raftPort)).join();
  const serverArgs = [
    `--id=${id}`,
    `--data=${id}`,
    `--redis=${addressAt(redis!)}`,
    `--listen=${addressAt(raft!)}`,
  ];
  return workspace.run(
    'serve',
    `--join=${contacts}`,
    ...serverArgs,
    '--election-timeout-ms=1500',
    ...extraArgs,
  );
}

async function expectError(run: CommandRun): Promise<string> {
  expect(await run.ended).toBe(1);
  expect(run.stderr).toMatch(/^raftchart: [^\n]+\n$/u);
  return run.stderr;
}

describe('an invalid membership change', () => {
  it('is rejected with a one-line reason, and changes nothing', async () => {
    const before = JSON.parse(await list());
    const [s1, s2, s3] = cluster.servers as [
      ServeClusterMember,
      ServeClusterMember,
      ServeClusterMember,
    ];
    const s4 = addressAt(ports[2]);
    const invalidChanges: readonly (readonly [MembersChange, RegExp])[] = [
      [{ remove: ['s1', 's2', 's3'] }, /the last one cannot be removed/u],
      [{ remove: ['s9'] }, /^s9 is no member: these are s1, s2, s3$/u],
      [{ add: { s4 } }, /^s4 at .* cannot be added: it does not answer: ECONNREFUSED$/u],
      [{ add: { s4: addressAt(s2.raftPort) } }, /is the address of s2; give s4 another/u],
      [{ move: { s2: s4, s3: addressAt(ports[0]) } }, /^too few of .*; s2 at .*ECONNREFUSED/u],
      [{ move: { s3: '127.0.0.300:1' } }, /is not an IPv4 address/u],
      [{ add: { s3: s4 } }, /^s3 is a member already/u],
      [{ move: { s3: addressAt(s1.raftPort) } }, /is the address of s1; give s3 another/u],
    ];
    for (const [change, reason] of invalidChanges)
      expect(await applyChange(change)).toMatch(reason);
    const stale = JSON.stringify({ remove: [s3.id], ifIndex: before.index + 1 });
    const address = { host: loopback, port: s1.redisPort };
    const [reply] = await sendRedisCommands(address, [['RAFTCHART', 'CHANGE', stale]]);
    expect(reply).toMatchObject({
      type: 'error',
      text: expect.stringContaining('the members have changed meanwhile'),
    });
    expect(JSON.parse(await list())).toMatchObject({ index: before.index, wanted: [] });
  });

  it('is rejected for a server of another cluster', async () => {
    const [raft, redis] = ports;
    const serverArgs = [
      `--servers=s4=${addressAt(raft)}`,
      `--redis=${addressAt(redis)}`,
      '--data=other',
    ];
    const other = workspace.run(
      'serve',
      '--id=s4',
      '--cluster=other',
      '--bootstrap',
      ...serverArgs,
    );
    await other.printed(/leader in term/u);
    const refusal = await applyChange({ add: { s4: addressAt(raft) } });
    expect(refusal).toMatch(/^s4 at .* cannot be added: .*belongs to cluster "other"/u);
    other.signal('SIGTERM');
    expect(await other.ended).toBe(0);
  });
});

describe('a server that has lost its folder', () => {
  let lost: ServeClusterMember;

  it('cannot vote or bootstrap under its old id, and gets advice on how to return', async () => {
    const leader = await cluster.leader();
    lost = cluster.servers.find((server) => server !== leader)!;
    lost.run!.signal('SIGKILL');
    await lost.run!.ended;
    rmSync(path.join(workspace.folder, lost.id), { recursive: true });

    const joining = startJoining(lost.id, [lost.raftPort, lost.redisPort]);
    const remedy = `raftchart member replace ${lost.id} s4=${addressAt(lost.raftPort)} --connect`;
    expect(await expectError(joining)).toContain(remedy);
    const bootstrapped = cluster.serve(lost);
    await eventually(() => {
      for (const run of [bootstrapped, leader.run!])
        expect(run.stderr).toMatch(/its folder was emptied or replaced; .* member replace/u);
    });
    expect(bootstrapped.stdout).not.toMatch(/leader in|leads/u);
    bootstrapped.signal('SIGTERM');
    await bootstrapped.ended;
  });

  it('is replaced at the same address in one change, while the others continue', async () => {
    const survivors = cluster.servers.filter((server) => server !== lost);
    await eventually(() => cluster.client(survivors[0]!).set('greeting', 'hello'));
    const startReplacement = async () => {
      const run = startJoining('s4', [lost.raftPort, ports[1]]);
      const [, line = ''] = await run.printed(/^ {2}raftchart (member .*)$/mu);
      expect(line).toContain(`member replace ${lost.id} s4=${addressAt(lost.raftPort)} --connect `);
      return { run, args: line.split(' ') };
    };
    const { run: interrupted } = await startReplacement();
    interrupted.signal('SIGTERM');
    await interrupted.ended;
    const { args } = await startReplacement();
    const replacing = workspace.run(...args);
    expect(await replacing.ended).toBe(0);
    const change = { add: { s4: addressAt(lost.raftPort) }, remove: [lost.id] };
    const members = [...survivors.map(({ id }) => id), 's4'].join(', ');
    expect(replacing.stdout).toMatch(new RegExp(`^done: the members are ${members}$`, 'mu'));
    expect(await applyChange(change)).toBe(`already done: the members are ${members}`);
    const s4 = cluster.client({ ...lost, redisPort: ports[1] });
    await eventually(async () => expect(await s4.get('greeting')).toBe('hello'));
    expect(await applyChange({ add: { [lost.id]: addressAt(ports[2]) } })).toMatch(
      /ids cannot be reused/u,
    );
  });

  it('exits with 0 when it is removed, and again whenever it is started', async () => {
    const leader = await cluster.leader();
    expect(await applyChange({ remove: [leader.id] })).toContain('done: the members are');
    expect(await leader.run!.ended).toBe(0);
    expect(leader.run!.stderr).toContain('was removed from its cluster');
    const restarted = startJoining(leader.id, [leader.raftPort, leader.redisPort]);
    expect(await restarted.ended).toBe(0);
    expect(restarted.stderr).toContain('was removed from its cluster');
  });
});
