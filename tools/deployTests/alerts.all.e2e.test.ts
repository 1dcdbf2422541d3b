/**
 * Provokes the condition of every alert on real servers, and evaluates its rule on their metrics.
 * The servers host actors, except for the alert on transactions, which actors do not use.
 */
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { createClient } from '../../actors/client/createClient.js';
import { createAuthority } from '../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { tcpClientPort } from '../../actors/transport/tcp/nodeTcpClientPort.js';
import { toStored } from '../../services/replicated/model/state/commandCodec.js';
import {
  patient,
  stoppedLater,
  temporaryFolder,
} from '../../services/replicated/server/testSupport/localServer.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { machineMemoryBytes, type Server, Site, withMachines } from './alertSite.fixture.js';
import { poll } from './poll.fixture.js';
import { expectAlert, rules } from './prometheus.fixture.js';

const covered: string[] = [];

/** Defines a test that must make exactly these alerts fire. */
function scenario(names: string, run: (site: Site) => Promise<void>): void {
  for (const name of names.split(' ')) covered.push(`Raftchart${name}`);
  it(`real servers fire ${names}`, needs('promtool'), async () => {
    const site = new Site();
    await run(site);
    expect(site.fired.join(' ')).toBe(names);
  });
}

it('every rule has a provocation', () => {
  expect(covered.toSorted()).toEqual(rules.map(({ alert }) => alert).toSorted());
});

const times = (count: number, call: (n: number) => Promise<unknown>) =>
  Promise.allSettled(Array.from({ length: count }, (_, n) => call(n)));
const ignore = (): void => {};
const fill = (length: number) => ({ type: 'fill', length });
const skipMinutes = ({ process }: Server, minutes: number) =>
  process.inject({ type: 'skip', ms: minutes * 60_000 });

function leaderOf(servers: readonly Server[]): Promise<Server> {
  return eventually(async () => {
    for (const server of servers) if ((await server.metric('is_leader')) === 1) return server;
    throw new Error('there is no leader');
  });
}

scenario(
  'FailedInstances EndlessRetries ActivitiesNotTaken ProcessMemoryHigh StepInterrupted',
  async (site) => {
    const [server] = await site.startGroup(1, ...withMachines);
    const send = await server.sender();
    const once =
      (type: string, fields = {}) =>
      (round: number) =>
        round > 0 || send(type, { type, ...fields }).catch(ignore);
    await site.provoke('FailedInstances', once('fail'));
    await site.provoke('EndlessRetries', once('retry'));
    await send('delegate', { type: 'delegate' });
    await site.provoke('ActivitiesNotTaken', () => skipMinutes(server, 1));
    const bytes = machineMemoryBytes - (await server.metric('process_resident_memory_bytes'))!;
    await site.provoke('ProcessMemoryHigh', once('leak', { bytes }));
    await site.provoke('StepInterrupted', once('loop'));
  },
);

scenario('IdsWillFillMemory DataNearLimit MemoryFull ClockOffset', async (site) => {
  const [server] = await site.startGroup(1, ...withMachines, '--maxmemory', '200kb');
  const send = await server.sender();
  await site.provoke('IdsWillFillMemory', (round) =>
    times(5, (n) => send('a', fill(0), { id: `${round} ${n}` })),
  );
  await site.provoke('DataNearLimit MemoryFull', (round) =>
    times(10, (n) => send(`${round} ${n}`, fill(20_000), { timeoutMs: 1_000 })),
  );
  expect(server.process.output()).not.toContain('keys');
  await site.provoke('ClockOffset', () =>
    server.process.inject({ type: 'clock', shiftMs: 60_000 }),
  );
});

scenario(
  'DiskSpaceLow SlowDisk SlowCommands TimersLate DiskStalled CommitStalled',
  async (site) => {
    const [server] = await site.startGroup(1, ...withMachines);
    const [{ process }, send] = [server, await server.sender()];
    await send('a', { type: 'wait' });
    await process.inject({ type: 'space', freeFraction: 0.5 });
    await site.provoke('DiskSpaceLow', () => process.inject({ type: 'space', freeFraction: 0.1 }));
    await process.setDisk({ type: 'slow', ms: 600 });
    await site.provoke('SlowDisk SlowCommands', () => send('b', fill(0)));
    await site.provoke('TimersLate DiskStalled CommitStalled', async (round) => {
      await process.setDisk({ type: 'hanging' });
      send('b', fill(0)).catch(ignore);
      if (round === 0) await skipMinutes(server, 11);
    });
  },
);

scenario('DeadLetters', async (site) => {
  const [server] = await site.startGroup(1, ...withMachines, '--maxmemory', '1mb');
  const send = await server.sender();
  await site.provoke('DeadLetters', (round) => round > 0 || send('a', { type: 'post' }));
  await eventually(() => expect(server.process.output()).toMatch(/as a dead letter/u));
});

scenario('Overloaded', async (site) => {
  const [server] = await site.startGroup(1, ...withMachines);
  const send = await server.sender();
  await site.provoke('Overloaded', () =>
    times(300, (n) => send(`${n}`, { type: 'block' }, { timeoutMs: 1_000 })),
  );
});

scenario('SnapshotsFailing DiskFull', async (site) => {
  const [server] = await site.startGroup(1, ...withMachines);
  const send = await server.sender();
  await server.process.setDisk({ type: 'full' });
  await site.provoke('SnapshotsFailing', () => server.call('RAFTCHART', 'SNAPSHOT'));
  const event = { ...fill(0), padding: 'x'.repeat(500_000) };
  await site.provoke('DiskFull', () => times(16, () => send('a', event, { timeoutMs: 1_000 })));
});

scenario(
  'FrequentElections ApplyLagging FollowerLagging ServerDown FollowerSilent',
  async (site) => {
    const servers = await site.startGroup(3, ...withMachines);
    await site.provoke('FrequentElections', async () =>
      (await leaderOf(servers)).call('RAFTCHART', 'TRANSFER'),
    );
    const leader = await leaderOf(servers);
    const { process } = servers.find((server) => server !== leader)!;
    const port = tcpClientPort({ cluster: 'main', servers: [leader.raft] });
    const client = stoppedLater(createClient({ port }));
    await site.provoke('ApplyLagging FollowerLagging', async () => {
      await process.setDisk({ type: 'hanging' });
      // Events would share entries.
      if (!site.fired.includes('ApplyLagging'))
        await times(2_600, () => client.execute(toStored({ kind: 'flush' }), patient));
    });
    await site.provoke('ServerDown FollowerSilent', () => process.kill());
  },
);

scenario('NoLeader ServerNotReady CommandsFailing AllServersDown NoTargets', async (site) => {
  const [first, second] = await site.startGroup(2, ...withMachines);
  const send = await first.sender();
  await send('a', fill(0));
  await site.provoke('NoLeader ServerNotReady', () => second!.process.kill());
  await site.provoke('CommandsFailing', () =>
    send('a', fill(0), { timeoutMs: 5_000 }).catch(ignore),
  );
  await site.provoke('AllServersDown', () => first.process.kill());
  await site.provoke('NoTargets', () => (site.targets = []));
});

scenario('ClientsRejected CertificateExpiring', async (site) => {
  const [authority, folder] = [createAuthority('servers'), temporaryFolder()];
  const { cert, key } = authority.issue({ uris: ['raftchart://main/s1'] });
  const flags = Object.entries({ ca: authority.cert, cert, key }).map(([name, text]) => {
    writeFileSync(path.join(folder, name), text);
    return `--tls-${name}=${path.join(folder, name)}`;
  });
  flags.push('--admin-without-password', '--http-token=a-token-for-the-console');
  const [server] = await site.startGroup(1, ...withMachines, ...flags);
  await site.provoke('ClientsRejected', () => fetch(`http://${server.raft}`).catch(ignore));
  const expiryMs = Date.parse(new X509Certificate(cert).validTo);
  site.nowMs = expiryMs - 15 * 86_400_000;
  await site.provoke('CertificateExpiring', () => (site.nowMs = expiryMs - 13 * 86_400_000));
});

scenario('MovesBlocked MoveStuck GroupDown', async (site) => {
  const [first] = await site.startGroup(1, ...withMachines);
  const [second] = await site.startGroup(
    1,
    ...withMachines,
    '--cluster=main/2',
    '--maxmemory=100kb',
  );
  const send = await first.sender();
  await times(100, (n) => send(`${n}`, fill(10_000)));
  await site.provoke(
    'MovesBlocked',
    (round) => round > 0 || first.plan({ type: 'join', groups: { 'main/2': [second.raft] } }),
  );
  await first.plan({ type: 'cancel' });
  await second.process.kill();
  await second.start('--maxmemory=100mb');
  await site.provoke('MoveStuck', async (round) => {
    // The slow disk makes a move last long enough to be caught.
    await second.process.setDisk({ type: 'slow', ms: 500 });
    if (round === 0) await first.plan({ type: 'rebalance' });
    await eventually(async () => expect(await first.metric('moves_open')).toBeGreaterThan(0));
    await second.process.setDisk({ type: 'hanging' });
    await skipMinutes(first, 2);
  });
  await second.process.setDisk({ type: 'healthy' });
  await poll(async () => expect(await first.metric('shards')).toBe(128));
  await site.provoke('GroupDown', () => second.process.kill());

  // A group that was removed on purpose is not down.
  await second.start('--maxmemory=100mb');
  const before = await site.scrape();
  await first.plan({ type: 'leave', groups: ['main/2'] });
  await second.process.ended;
  await expectAlert('RaftchartGroupDown', false, before, await site.scrape());
});

scenario('TransactionStuck', async (site) => {
  const [first] = await site.startGroup(1);
  const [second] = await site.startGroup(1, '--cluster=main/2');
  await first.plan({ type: 'join', groups: { 'main/2': [second.raft] } });
  await poll(async () => expect(await first.metric('shards')).toBe(8_192));
  const transact = () => first.call('MSET', 'a', '1', 'b', '2');
  await eventually(transact);
  await site.provoke('TransactionStuck', async (round) => {
    if (round === 0) await second.process.setDisk({ type: 'slow', ms: 2_000 });
    transact().catch(ignore);
    await eventually(async () => expect(await first.metric('transactions_open')).toBe(1));
    await skipMinutes(first, 1);
  });
});
