/** A cluster of two groups whose Redis ports need TLS and a user, through every client. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createAuthority } from '../../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { runTool } from '../../../services/kv/testSupport/redisTools.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';
import { skipRestWithout } from '../../../testSupport/programs.js';
import { freeBasePort } from '../../freePorts.js';
import { raftPortOffset } from '../../optionValues.js';
import { TempWorkspace } from '../../testSupport/commandRun.fixture.js';

const authority = createAuthority('redis');
const ca = authority.cert;
const { cert, key } = authority.issue({ ipv4Addresses: ['127.0.0.1'] });
const acl =
  'user admin on >root ~* &* +@all\r\nuser app on >work ~app:* +@all -@dangerous +info\r\n';
const protection = [
  '--acl-file=users.acl',
  '--client-token-file=token',
  '--redis-tls-cert=redis.pem',
  '--redis-tls-key=redis.key',
];

let workspace: TempWorkspace;
beforeEach(() => {
  workspace = new TempWorkspace();
  const files = {
    'ca.pem': ca,
    'redis.pem': cert,
    'redis.key': key,
    'users.acl': acl,
    token: 'open sesame',
  };
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(workspace.folder, name), text);
});
afterEach(() => workspace.remove());

async function raftchart(...args: readonly string[]) {
  const run = workspace.run(...args);
  const code = await run.ended;
  return { code, output: run.stdout + run.stderr };
}

it('does not start with an unsupported rule, or without the key', async () => {
  writeFileSync(join(workspace.folder, 'users.acl'), 'user a on >p %W~*');
  expect(await raftchart('start', ...protection)).toEqual({
    code: 1,
    output: expect.stringMatching(/line 1: rule "%W~\*" of user a is not supported/u),
  });
  expect((await raftchart('start', '--redis-tls-cert=redis.pem')).code).toBe(2);
});

it('serves the command line and cluster clients, with redirects', async (test) => {
  const offsets = [0, 1, 2].flatMap((i) => [i, i + raftPortOffset, i + raftPortOffset + 10]);
  const port = await freeBasePort(offsets);
  const cluster = workspace.run(
    'start',
    `--port=${port}`,
    '--groups=2',
    '--redis-cluster',
    ...protection,
  );
  await cluster.printed(/all servers are up/u);
  const [one, all] = [`127.0.0.1:${port}`, [0, 1, 2].map((i) => `127.0.0.1:${port + i}`).join(',')];
  const admin = ['--tls-ca=ca.pem', '--user=admin', '--password=root'];
  const succeeds = (line: string, connect = one) =>
    eventually(async () => {
      const result = await raftchart(...line.split(' '), `--connect=${connect}`, ...admin);
      expect(result, line).toMatchObject({ code: 0 });
    });
  // At most one of the processes leads the key's group, so the others redirect.
  for (const address of all.split(',')) await succeeds('set app:1 x', address);
  for (const line of [
    'get app:1',
    'status',
    'member list',
    'shards status',
    'snapshot',
    'backup file',
  ])
    await succeeds(line);
  await succeeds('transfer', all);

  const failure = async (...args: string[]) =>
    (await raftchart('snapshot', `--connect=${one}`, ...args)).output;
  expect(await failure('--tls-ca=ca.pem', '--user=app', '--password=work')).toContain('NOPERM');
  expect(await failure('--tls', '--user=admin', '--password=root')).toMatch(
    /TLS handshake .*--tls-ca/u,
  );
  expect(await failure('--user=admin', '--password=root')).toContain('If it uses TLS');

  const [username, password] = ['app', 'work'];
  const ioredis = new Cluster([{ host: '127.0.0.1', port }], {
    redisOptions: { username, password, tls: { ca } },
  });
  const nodeRedis = createCluster({
    rootNodes: [{ url: `rediss://${one}` }],
    defaults: { username, password, socket: { tls: true, ca } },
  });
  try {
    await nodeRedis.on('error', () => {}).connect();
    for (let n = 0; n < 8; n++) {
      await ioredis.hset(`app:h${n}`, 'field', n);
      expect(await nodeRedis.hGet(`app:h${n}`, 'field')).toBe(String(n));
    }
    const script = "return redis.call('SET', ARGV[1], 1)";
    expect(await ioredis.eval(script, 1, 'app:{a}', 'app:{a}2')).toBe('OK');
    await expect(ioredis.eval(script, 1, 'app:{a}', 'other:{a}')).rejects.toThrow(/can't access/u);
  } finally {
    ioredis.disconnect();
    nodeRedis.destroy();
  }
  skipRestWithout(test, 'redis-cli');
  const login = [
    '--tls',
    '--cacert',
    join(workspace.folder, 'ca.pem'),
    '--user',
    username,
    '--pass',
    password,
  ];
  for (const i of [0, 1, 2]) {
    const { stdout } = await runTool('redis-cli', [
      '-c',
      '-p',
      String(port + i),
      ...login,
      'GET',
      'app:1',
    ]);
    expect(stdout).toBe('x\n');
  }
});
