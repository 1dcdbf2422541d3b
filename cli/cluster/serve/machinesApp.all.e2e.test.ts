import { describe, expect, it, onTestFinished } from 'vitest';
import { createWebClient } from '../../../services/replicated/web/webClient.js';
import { eventually } from '../../../testSupport/eventually.js';
import { freePorts } from '../../freePorts.js';
import { outputOf, Processes, redisClient } from '../../testSupport/processes.fixture.js';
import { projectWith } from '../../testSupport/project.fixture.js';

const accounts = `
  import { replicate, sendToInstance } from 'raftchart';
  import { assign, createMachine } from 'xstate';

  enum Price { Gift = 1 }
  const account = createMachine({
    context: { cents: 0 },
    on: {
      add: { actions: assign({ cents: ({ context }) => context.cents + Price.Gift }) },
      give: { actions: sendToInstance('account', ({ event }) => event.to, { type: 'add' }) },
      other: {},
    },
  });
  export const machines = replicate({ account });
  export const access = {
    authorize: ({ key }: { key: string }) => key !== 'secret',
    view: ({ snapshot }: any) => ({ context: snapshot.context }),
  };
`;
const keys = Array.from({ length: 12 }, (_, number) => `user${number}`);

function accountsAt(port: number) {
  const client = createWebClient(`http://127.0.0.1:${port}`);
  onTestFinished(() => client.close());
  const actor = (key: string) => client.actor('account', key);
  const cents = () => Promise.all(keys.map(async (key) => (await actor(key).read()).context.cents));
  return { actor, cents };
}

describe('raftchart serve --machines', () => {
  it('hosts a module in several groups, with the commands of the key-value store', async () => {
    const workspace = projectWith({ 'machines.ts': accounts });
    const [web, http] = (await freePorts(2)) as [number, number];
    const processes = await Processes.reserve(workspace, 2);
    const flags = ['--machines=machines.ts', '--bootstrap', processes.servers, '--groups=2'];
    processes.serve(0, ...flags, `--web=127.0.0.1:${web}`, `--http=127.0.0.1:${http}`);
    processes.serve(1, ...flags);
    const command = (...args: string[]) => outputOf(workspace.run(...args, processes.connect));
    const admin = redisClient(processes.port);
    const shards = async () => JSON.parse((await admin.call('RAFTCHART', 'SHARDS')) as string);
    await eventually(async () =>
      expect((await shards()).groups).toMatchObject([{ slots: 128 }, { slots: 128 }]),
    );

    // Each account sends a message to the next one, which may be in the other group.
    const { actor, cents } = accountsAt(web);
    await Promise.all(
      keys.map((key, n) => actor(key).execute({ type: 'give', to: keys.at(n - 1) })),
    );
    await eventually(async () => expect(await cents()).toEqual(keys.map(() => 1)));
    await expect(actor('secret').read()).rejects.toMatchObject({ code: 'RAFT_FORBIDDEN' });
    await expect(admin.set('a', 'b')).rejects.toThrow('hosts machines, not keys');
    expect((await shards()).groups.map((group: any) => group.keys > 0)).toEqual([true, true]);
    const metrics = await (await fetch(`http://127.0.0.1:${http}/metrics`)).text();
    expect(metrics).toContain('group="main/2"');
    expect(metrics).toMatch(/^raftchart_admin_commands_total\S+ [1-9]/mu);
    expect(metrics).not.toMatch(/^raftchart_redis_/mu);
    expect(await command('status')).not.toMatch(/redis|keys/iu);

    const httpFlag = `--http=127.0.0.1:${http}`;
    const sendToAll = ['actors', 'send', 'account', '--all', '--event=other', httpFlag];
    expect(await outputOf(workspace.run(...sendToAll))).toContain('12 done');
    await command('backup', 'accounts.backup');
    expect(await command('shards', 'move', '0-255', 'main/2', '--dry-run')).toContain('128 slots');
    // A quick move may print no progress at all.
    expect(await command('shards', 'remove', 'main/2')).not.toMatch(/slots moved.*\nGROUP/u);
    await eventually(() => expect(processes.runs[0]!.output()).toContain('main/2 was removed'));
    expect((await shards()).groups).toMatchObject([{ keys: keys.length }]);
    // Unlike the web client, these requests are not retried.
    for (const key of keys) {
      const request = {
        method: 'POST',
        body: JSON.stringify({ machine: 'account', key }),
        headers: { 'content-type': 'application/json' },
      };
      const response = await fetch(`http://127.0.0.1:${http}/actors/describe`, request);
      expect(await response.text()).toContain('"cents":1');
    }
    await actor(keys[0]!).execute({ type: 'add' });
    expect(await cents()).toEqual(keys.map((_, n) => (n === 0 ? 2 : 1)));
    await processes.kill();
    expect(await outputOf(processes.serve(0), 1)).toContain('holds machines, not keys');

    const restored = await Processes.reserve(workspace, 1);
    await outputOf(
      workspace.run('restore', 'accounts.backup', ...restored.identity(0), restored.servers),
    );
    const server = restored.serve(0, '--machines=machines.ts', `--web=127.0.0.1:${web}`, httpFlag);
    expect(await cents()).toEqual(keys.map(() => 1));
    const history = await outputOf(
      workspace.run('actors', 'history', 'account', 'user1', httpFlag),
    );
    expect(history).toMatch(/message +add/u);
    server.signal('SIGTERM');
    await outputOf(server);
  });

  it('refuses a folder of keys, a missing import, and --web without access rules', async () => {
    const workspace = projectWith({
      'open.js': `import { createMachine } from 'xstate'; export const a = createMachine({});`,
      'broken.js': `import './database.js'; export * from './open.js';`,
    });
    const processes = await Processes.reserve(workspace, 1);
    await (await processes.bootstrap(1)).set('greeting', 'hello');
    await processes.kill();
    const serve = (...flags: string[]) => processes.serve(0, ...flags);
    expect(await outputOf(serve('--machines=open.js'), 1)).toContain('holds keys or other data');
    expect(await outputOf(serve('--machines=broken.js'), 1)).toContain('database.js');
    const withWeb = serve('--machines=open.js', `--web=127.0.0.1:${(await freePorts(1))[0]}`);
    expect(await outputOf(withWeb, 2)).toContain('export access');
  });
});
