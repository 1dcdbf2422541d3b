/** `npm start` serves checked, pipelined load through transfers and changes of the members. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import type { MembersChange } from '../../../actors/membersFormat.js';
import type { KvReport } from '../../../services/platform/host/group/serverReport.js';
import { eventually } from '../../../testSupport/eventually.js';
import { freeBasePort } from '../../freePorts.js';
import { liveViewPortOffset, raftPortOffset } from '../../optionValues.js';
import { CheckedLoad } from '../../testSupport/checkedLoad.fixture.js';
import { mainPath } from '../../testSupport/commandRun.fixture.js';
import { redisClient, testWorkspace } from '../../testSupport/processes.fixture.js';

const root = path.resolve(mainPath, '../../..');

/** The command line has no option for lease reads, so a preloaded module changes the default. */
function leaseEnvironment(folder: string): NodeJS.ProcessEnv {
  const [file, library] = [
    path.join(folder, 'leases.mjs'),
    pathToFileURL(path.join(root, 'dist/index.js')).href,
  ];
  writeFileSync(
    file,
    `import { defaultSettings } from '${library}'; defaultSettings.leaseReads = true;`,
  );
  return { NODE_OPTIONS: `--import=${pathToFileURL(file).href}` };
}

it.each([false, true])(
  'every reply is right and no write is lost; lease reads: %s',
  async (hasLeases) => {
    const workspace = testWorkspace();
    const { folder } = workspace;
    const basePort = await freeBasePort(
      [0, 1, 2, 3].flatMap((n) => [n, n + raftPortOffset, n + liveViewPortOffset]),
    );
    const portOf = (id: string) => basePort + Number(id.slice(1)) - 1;
    const addressOf = (id: string) => `127.0.0.1:${portOf(id) + raftPortOffset}`;
    const env = hasLeases ? leaseEnvironment(folder) : {};
    const cluster = workspace.runLine(
      `npm start --prefix '${root}' -- --port ${basePort} --data '${folder}/data'`,
      env,
    );
    const [, pidOfS3] = await cluster.printed(/all servers are up: .*s3 is process (\d+)/u);
    let members = ['s1', 's2', 's3'];
    const load = new CheckedLoad(() => members.map(portOf));
    onTestFinished(() => load.stop());

    const admin = (id: string, ...words: string[]) => {
      const client = redisClient(portOf(id));
      return client.call('RAFTCHART', ...words).finally(() => client.disconnect());
    };
    const statusOf = async (id: string) =>
      JSON.parse((await admin(id, 'STATUS')) as string) as KvReport;
    const transferTo = async (id: string) => {
      await eventually(async () => {
        const { leaderId } = await statusOf(id);
        if (leaderId !== null && leaderId !== id) await admin(leaderId, 'TRANSFER', id);
        expect(leaderId).toBe(id);
      });
      await load.expectProgress();
    };
    const changeTo = async (wanted: string[], change: MembersChange) => {
      for (const id of change.remove ?? []) load.expectRemoval(portOf(id));
      await eventually(async () => {
        const status = await statusOf(wanted[0]!);
        const ids = status.members.map(({ id }) => id).toSorted();
        if (ids.join() !== wanted.join()) await admin(wanted[0]!, 'CHANGE', JSON.stringify(change));
        expect([ids, status.membersWanted]).toEqual([wanted, []]);
      });
      members = wanted;
      await load.expectProgress();
    };

    for (const id of ['s2', 's3', 's1']) await transferTo(id);
    // The leader gives up a transfer to a server that does not respond.
    process.kill(Number(pidOfS3), 'SIGSTOP');
    await eventually(async () => admin((await statusOf('s1')).leaderId!, 'TRANSFER', 's3'));
    await eventually(() => redisClient(portOf('s1')).set('after the transfer', 1));
    process.kill(Number(pidOfS3), 'SIGCONT');
    await transferTo('s3');
    await changeTo(['s1', 's2'], { remove: ['s3'] });
    await changeTo(['s1'], { remove: ['s2'] });
    const serve = `'${process.execPath}' '${mainPath}' serve --id s4 --data s4`;
    const join = `--join ${addressOf('s1')} --listen ${addressOf('s4')}`;
    workspace.runLine(
      `${serve} ${join} --protocol-trace trace --redis 127.0.0.1:${portOf('s4')}`,
      env,
    );
    await changeTo(['s1', 's4'], { add: { s4: addressOf('s4') } });
    for (const id of ['s4', 's1']) await transferTo(id);
    await changeTo(['s4'], { remove: ['s1'] });

    await load.stop();
    await load.expectStored(redisClient(portOf('s4')));
    expect(readFileSync(path.join(folder, 'trace'), 'utf8').includes('"hasLeases"')).toBe(
      hasLeases,
    );
  },
);
