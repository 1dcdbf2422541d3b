import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { CommanderError } from 'commander';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { slow } from '../testSupport/sampling.js';
import type { Actions } from './actions.js';
import { envVariableName } from './environment.js';
import { program } from './program.js';

/** Parses `args` with stub actions, and returns the action called, its arguments and the output. */
async function run(...args: string[]) {
  const calls: unknown[][] = [];
  let printed = '';
  const action =
    (name: string) =>
    async (...actionArgs: unknown[]) =>
      void calls.push([name, ...actionArgs]);
  const names = ['start', 'init', 'serve', 'status', 'transfer', 'snapshot', 'recover'];
  const extra = ['listMembers', 'changeMembers', 'showShards', 'changeShards', 'get', 'set'];
  extra.push('serveJobs');
  const actions = Object.fromEntries([...names, ...extra].map((name) => [name, action(name)]));
  const raftchart = program('1.2.3', actions as unknown as Actions);
  const write = (text: string) => void (printed += text);
  const commands = raftchart.commands.flatMap((command) => [command, ...command.commands]);
  for (const command of [raftchart, ...commands]) {
    command.configureOutput({ writeOut: write, writeErr: write });
  }
  let exitCode: number | undefined;
  try {
    await raftchart.parseAsync(args, { from: 'user' });
  } catch (error) {
    exitCode = (error as CommanderError).exitCode;
  }
  return { action: calls[0]?.[0], actionArgs: calls[0]?.slice(1), printed, exitCode };
}

const defaultAddress = { host: '127.0.0.1', port: 7001 };

describe('the program', () => {
  it('refuses a comparison in --context, which would match no instance', async () => {
    const { printed } = await run('actors', 'list', 'bill', '--context', 'total>=9');
    expect(printed).toContain('Give a comparison to the option --range');
  });

  it('starts three servers from port 7001 on, with their data in ./data', async () => {
    const { action, actionArgs } = await run('start');
    expect(action).toBe('start');
    expect(actionArgs).toEqual([{ data: './data', port: 7001, servers: 3, cluster: 'main' }]);
  });

  it('passes the identity and addresses of a server to serve', async () => {
    const baseArgs =
      'serve --id s1 --servers s1=h:1,s2=h:2 --data d --bootstrap --cluster c --password p';
    const addresses = '--redis 0.0.0.0:6379 --listen 0.0.0.0:1';
    const { action, actionArgs } = await run(...baseArgs.split(' '), ...addresses.split(' '));
    expect(action).toBe('serve');
    expect(actionArgs).toEqual([
      {
        id: 's1',
        servers: { s1: 'h:1', s2: 'h:2' },
        data: 'd',
        bootstrap: true,
        redis: { host: '0.0.0.0', port: 6379 },
        listen: { host: '0.0.0.0', port: 1 },
        cluster: 'c',
        password: 'p',
        drainMs: 5_000,
      },
    ]);
  });

  it('takes the admin port with --machines, and the Redis port without', async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    const serve = (args: string) => run(...`serve --id s1 --data d${args}`.split(' '));
    const ends = ['=h:1', '-without-password', '-tls-cert=c', '-tls-key=k', '-tls-client-ca=a'];
    for (const [kind, right, wrong] of [
      [' --machines=m', ' --admin', ' --redis'],
      ['', ' --redis', ' --admin'],
    ] as const) {
      expect((await serve(kind + right + ends.join(right))).actionArgs).toMatchObject([
        {
          redis: { host: 'h', port: 1 },
          redisWithoutPassword: true,
          redisTlsCert: 'c',
          redisTlsKey: 'k',
          redisTlsClientCa: 'a',
        },
      ]);
      for (const end of ends)
        expect((await serve(kind + wrong + end)).printed).toContain(`takes${right}`);
    }
    const actors = (args = '') => serve(` --machines=m${args}`);
    expect((await actors(' --admin-tls-cert=c')).printed).toContain('and --admin-tls-key');
    vi.stubEnv('RAFTCHART_REDIS', 'h:3');
    expect((await actors()).printed).toContain('RAFTCHART_ADMIN in place of RAFTCHART_REDIS');
    vi.stubEnv('RAFTCHART_ADMIN', 'h:4');
    expect((await serve('')).actionArgs).toMatchObject([{ redis: { port: 3 } }]);
    expect((await actors()).actionArgs).toMatchObject([{ redis: { port: 4 } }]);
    expect((await actors(' --admin=h:1')).actionArgs).toMatchObject([{ redis: { port: 1 } }]);
  });

  it('bootstraps a server with --bootstrap', async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    const serve = (args: string) => run(...`serve --id s1 --data d --bootstrap ${args}`.split(' '));
    const { actionArgs } = await serve('--servers s1=h:1 --groups 2');
    expect(actionArgs?.[0]).toMatchObject({ bootstrap: true, groups: 2 });
    expect((await serve('--listen h:1')).printed).toContain('--bootstrap needs --servers');
    expect((await serve('--listen h:1 --join h:2')).printed).toContain('cannot be used with');
    vi.stubEnv('RAFTCHART_FOUND', 'true');
    expect((await serve('--servers s1=h:1')).printed).toContain('mean RAFTCHART_BOOTSTRAP?');
  });

  it('serves as a joining server, or with the members stored in the folder', async () => {
    const baseArgs = 'serve --id s4 --data d';
    const extra = '--join h:1,h:2 --listen 0.0.0.0:3 --address h:3';
    const { actionArgs } = await run(...baseArgs.split(' '), ...extra.split(' '));
    const address = (host: string, port: number) => ({ host, port });
    expect(actionArgs?.[0]).toMatchObject({
      join: [address('h', 1), address('h', 2)],
      listen: address('0.0.0.0', 3),
      address: address('h', 3),
    });
    expect((await run(...baseArgs.split(' '))).actionArgs?.[0]).not.toHaveProperty('servers');
  });

  it('passes TLS files, a token and timeouts to serve', async () => {
    const baseArgs = 'serve --id s1 --servers s1=h:1 --data d --tls-ca a --tls-cert b --tls-key c';
    const extra = '--tls-client-ca d --client-token-file e --drain-ms 0 --election-timeout-ms 1000';
    const { actionArgs } = await run(...baseArgs.split(' '), ...extra.split(' '));
    expect(actionArgs?.[0]).toMatchObject({
      tlsCa: 'a',
      tlsCert: 'b',
      tlsKey: 'c',
      tlsClientCa: 'd',
      clientTokenFile: 'e',
      drainMs: 0,
      electionTimeoutMs: 1_000,
    });
    const plain = 'serve --id s1 --servers s1=h:1 --data d --plain-text-beyond-loopback';
    expect((await run(...plain.split(' '))).actionArgs?.[0]).toMatchObject({
      plainTextBeyondLoopback: true,
    });
  });

  it('parses init, transfer, snapshot and status', async () => {
    const baseArgs = 'init --id s1 --servers s1=h:1 --data d --cluster c';
    expect(await run(...baseArgs.split(' '))).toMatchObject({
      action: 'init',
      actionArgs: [{ id: 's1', servers: { s1: 'h:1' }, data: 'd', cluster: 'c' }],
    });
    const connect = [{ host: 'h', port: 1 }];
    const transfer = await run('transfer', '--to', 's2', '--connect', 'h:1');
    expect(transfer).toMatchObject({ action: 'transfer', actionArgs: [{ to: 's2', connect }] });
    const snapshot = await run('snapshot', '--connect', 'h:1');
    expect(snapshot).toMatchObject({ action: 'snapshot', actionArgs: [{ connect }] });
    const status = await run('status', '--json', '--watch', '--connect', 'h:1');
    expect(status.actionArgs).toEqual([{ json: true, watch: true, connect }]);
  });

  it('accepts a loss in recover only with --accept-loss', async () => {
    expect(await run('recover', '--data', 'd')).toMatchObject({ actionArgs: [{ data: 'd' }] });
    const { actionArgs } = await run('recover', '--data', 'd', '--accept-loss', '--json');
    expect(actionArgs).toEqual([{ data: 'd', acceptLoss: true, json: true }]);
  });

  it('lists members, and turns each member command into one change', slow, async () => {
    const connect = [{ host: 'h', port: 1 }];
    const changes: readonly (readonly [string, unknown])[] = [
      ['add s4=h:4', { add: { s4: 'h:4' } }],
      ['remove s3', { remove: ['s3'] }],
      ['replace s3 s4=h:4', { add: { s4: 'h:4' }, remove: ['s3'] }],
      ['move s3=h:5', { move: { s3: 'h:5' } }],
    ];
    for (const [args, change] of changes) {
      const { action, actionArgs } = await run('member', ...args.split(' '), '--connect', 'h:1');
      expect([action, actionArgs]).toEqual(['changeMembers', [change, { connect }]]);
    }
    const { action, actionArgs } = await run('member', 'list', '--json', '--connect', 'h:1');
    expect([action, actionArgs]).toEqual(['listMembers', [{ json: true, connect }]]);
  });

  it('starts and bootstraps servers with several groups', async () => {
    expect((await run('start', '--groups', '3')).actionArgs?.[0]).toMatchObject({ groups: 3 });
    const baseArgs = 'init --id s1 --servers s1=h:1 --data d --groups 2 --cluster main'.split(' ');
    expect((await run(...baseArgs)).actionArgs?.[0]).toMatchObject({ groups: 2 });
    const other = 'serve --id s1 --servers s1=h:1 --data d --bootstrap --cluster main/2'.split(' ');
    expect((await run(...other)).actionArgs?.[0]).toMatchObject({ cluster: 'main/2' });
  });

  it('shows groups, and changes how the slots are divided among them', async () => {
    const connect = [{ host: 'h', port: 1 }];
    const changes: readonly (readonly [string, unknown])[] = [
      ['add main/2=h:4,h:5', { type: 'join', groups: { 'main/2': ['h:4', 'h:5'] } }],
      ['remove main/2', { type: 'leave', groups: ['main/2'] }],
      ['remove main/2 --accept-loss', { type: 'lose', groups: ['main/2'] }],
      ['move 7 main/2', { type: 'move', first: 7, last: 7, group: 'main/2' }],
      ['move 0-99 main', { type: 'move', first: 0, last: 99, group: 'main' }],
    ];
    for (const [args, change] of changes) {
      const { action, actionArgs } = await run('shards', ...args.split(' '), '--connect', 'h:1');
      expect([action, actionArgs]).toEqual(['changeShards', [change, { connect }]]);
    }
    const { action, actionArgs } = await run('shards', 'status', '--json', '--connect', 'h:1');
    expect([action, actionArgs]).toEqual(['showShards', [{ json: true, connect }]]);
  });

  it('connects to the default addresses unless --connect is given', async () => {
    expect((await run('get', 'k')).actionArgs).toEqual(['k', { connect: defaultAddress }]);
    const connect = { host: '::1', port: 1 };
    const { actionArgs } = await run('set', 'k', 'v', '--connect', '[::1]:1');
    expect(actionArgs).toEqual(['k', 'v', { connect }]);
    const defaultAddresses = [7001, 7002, 7003].map((port) => ({ host: '127.0.0.1', port }));
    expect((await run('status')).actionArgs).toEqual([{ connect: defaultAddresses }]);
    expect((await run('get', '--', '--key')).actionArgs?.[0]).toBe('--key');
  });

  it.each([
    [['start', '--dta', 'd'], 'Did you mean --data?'],
    [['strat'], 'Did you mean start?'],
    [['start', '--servers', '10'], 'Give a whole number from 1 to 9.'],
    [['explore', '--servers', '6'], 'Give a whole number from 1 to 5.'],
    [['init', '--id', 's1', '--data', 'd'], "required option '--servers <list>' not specified"],
    [['serve', '--id', 's1'], "required option '--data <folder>' not specified"],
    [['serve', '--id', 's1', '--data', 'd', '--join', 'h:1'], '--join needs --listen'],
    [
      'serve --id s1 --data d --join h:1 --listen 0.0.0.0:1'.split(' '),
      'other servers cannot connect to 0.0.0.0:1: add --address',
    ],
    [
      'serve --id s1 --data d --join h:1 --servers s1=h:1'.split(' '),
      "cannot be used with option '--servers",
    ],
    [
      ['serve', '--id', 's3', '--servers', 's1=h:1,s2=h:2', '--data', 'd'],
      '--servers names s1, s2, but not this server, s3',
    ],
    [
      ['init', '--id', 's3', '--servers', 's1=h:1', '--data', 'd'],
      '--servers names s1, but not this server, s3',
    ],
    [
      'serve --id s1 --servers s1=h:1 --data d --tls-ca a --tls-key k'.split(' '),
      'TLS needs --tls-ca, --tls-cert and --tls-key',
    ],
    [['transfer', '--to', 's 1'], 'A name has up to 64 letters'],
    [['member', 'add', 's4'], 'Name each server: s1=s4.'],
    [['member', 'replace', 's3'], "missing required argument 'id=host:port'"],
    [['start', '--groups', '9'], 'Give a whole number from 1 to 8.'],
    [['serve', '--id', 's1', '--data', 'd', '--groups', '2'], '--groups needs --bootstrap'],
    [['shards', 'add', 'main/2'], 'Name the group and its servers: main/2=host:port'],
    [['shards', 'move', '9-7', 'main/2'], 'Give a slot from 0 to 16383'],
    [['shards', 'move', '7'], "missing required argument 'group'"],
    [['simulate', '--schedule', 'f', '--servers', '3'], "cannot be used with option '--servers"],
    [['simulate', '--schedule', 'f', '--faults', 'crash'], "cannot be used with option '--faults"],
    [['replay', 'f', '--futures', '3'], '--futures requires --html <file>'],
    [['replay', 'f', '--guards'], '--guards requires --json'],
    [['get'], "missing required argument 'key'"],
    [['get', 'a', 'b'], 'too many arguments'],
  ])('rejects %j with a reason prefixed by its name', async (args, reason) => {
    const { action, printed, exitCode } = await run(...args);
    expect(action).toBeUndefined();
    expect(printed).toContain(reason);
    expect(printed).toMatch(/^raftchart: /u);
    expect(exitCode).not.toBe(0);
  });

  it.each([
    [],
    ['start'],
    ['init'],
    ['serve'],
    ['status'],
    ['transfer'],
    ['snapshot'],
    ['recover'],
    ['member'],
    ['member', 'replace'],
    ['shards'],
    ['shards', 'add'],
    ['get'],
    ['set'],
  ])('prints help for %s --help', async (...command) => {
    const { printed, exitCode } = await run(...command, '--help');
    expect(printed).toContain(`Usage: raftchart ${command.join(' ')}`.trimEnd());
    expect(printed).not.toContain('supervised');
    expect(exitCode).toBe(0);
  });

  it('lists every command under the heading of a job', async () => {
    const { printed } = await run('--help');
    expect(printed).toMatch(/^Replicated actors:\n {2}dev /mu);
    expect(printed).not.toContain('Commands:');
    expect((await run('member', '--help')).printed).not.toContain('Help:');
  });

  it('prints its version', async () => {
    expect(await run('--version')).toMatchObject({ printed: '1.2.3\n', exitCode: 0 });
  });

  it('does not show a password from the environment in the help', async () => {
    process.env['RAFTCHART_PASSWORD'] = 'secret';
    try {
      expect((await run('get', 'k')).actionArgs?.[1]).toMatchObject({ password: 'secret' });
      expect((await run('get', '--help')).printed).not.toContain('secret');
    } finally {
      delete process.env['RAFTCHART_PASSWORD'];
    }
  });
});

describe('the environment', () => {
  afterEach(() => vi.unstubAllEnvs());
  const serve = ['serve', '--id', 's1', '--data', 'd'];
  const { options } = program('', {} as Actions).commands.find(
    (command) => command.name() === 'serve',
  )!;

  it.each(options.filter(({ hidden }) => !hidden).map((option) => [option.long!, option] as const))(
    'can set %s of serve',
    slow,
    async (flag, option) => {
      const othersByFlag: Record<string, string[]> = {
        '--id': serve.toSpliced(1, 2),
        '--data': serve.slice(0, 3),
        '--groups': [...serve, '--bootstrap', '--servers=s1=h:1'],
      };
      const others = othersByFlag[flag] ?? serve;
      const unset = await run(...others);
      const text = option.argChoices?.[0] ?? (option.required ? '100' : 'true');
      const given = await run(...others, flag, ...(option.required ? [text] : []));
      vi.stubEnv(envVariableName(option), text);
      const fromVariable = await run(...others);
      expect(fromVariable).not.toEqual(unset);
      expect({ ...fromVariable, printed: '' }).toEqual({ ...given, printed: '' });
    },
  );

  it('yields to the command line, and an empty variable is unset', async () => {
    vi.stubEnv('RAFTCHART_ID', 's9').stubEnv('RAFTCHART_HTTP', '');
    const { actionArgs } = await run(...serve);
    expect(actionArgs).toMatchObject([{ id: 's1' }]);
    expect(actionArgs![0]).not.toHaveProperty('http');
  });

  it.each(['false', '0', 'No', 'off'])('leaves a switch off for %s', async (text) => {
    vi.stubEnv('RAFTCHART_PLAIN_TEXT_BEYOND_LOOPBACK', text);
    expect((await run(...serve)).actionArgs![0]).not.toHaveProperty('plainTextBeyondLoopback');
  });

  it.each(['RAFTCHART_BOOTSTRAP', 'RAFTCHART_DRAIN_MS'])(
    'names %s if it is invalid',
    async (name) => {
      vi.stubEnv(name, 'maybe');
      expect(await run(...serve)).toMatchObject({
        action: undefined,
        printed: expect.stringContaining(name),
      });
    },
  );

  it('gives mapreduce serve its options, as it gives them to serve', async () => {
    vi.stubEnv('RAFTCHART_DRAIN_MS', '7').stubEnv('RAFTCHART_CLIENT_TOKEN_FILE', 'token');
    expect((await run('mapreduce', ...serve)).actionArgs![0]).toMatchObject({
      drainMs: 7,
      clientTokenFile: 'token',
    });
  });

  it('yields to an option on the command line that excludes it', async () => {
    vi.stubEnv('RAFTCHART_SERVERS', 's1=h:1').stubEnv('RAFTCHART_GROUPS', '2');
    const joining = await run('init', ...serve.slice(1), '--join=h:1', '--address=h:2');
    expect(joining.actionArgs![0]).not.toHaveProperty('servers');
    expect((await run(...serve, '--wait-for-init')).action).toBe('serve');
  });

  it.each([
    ['PASSWORD', 'password', serve],
    ['USER', 'user', ['status']],
    ['CLIENT_TLS_CA', 'tls', ['member', 'list']],
  ])('counts an empty RAFTCHART_%s as unset', async (name, key, args) => {
    vi.stubEnv(`RAFTCHART_${name}`, '');
    expect(((await run(...args)).actionArgs![0] as any)[key]).toBeUndefined();
  });

  it('has secrets without their final newline, also in files', async () => {
    const file = join(mkdtempSync(join(tmpdir(), 'raftchart-')), 'secret');
    onTestFinished(() => rmSync(dirname(file), { recursive: true }));
    writeFileSync(file, 'from-a-file-of-secrets\r\n');
    const secret = 'from-a-file-of-secrets';
    const optionsOf = async (...args: string[]) => (await run(...args)).actionArgs?.[0];
    vi.stubEnv('RAFTCHART_PASSWORD', 'variable\n');
    expect(await optionsOf('status')).toMatchObject({ password: 'variable' });
    expect(await optionsOf('status', '--password-file', file)).toMatchObject({ password: secret });
    vi.stubEnv('RAFTCHART_PASSWORD_FILE', file).stubEnv('RAFTCHART_HTTP_TOKEN_FILE', file);
    expect((await run('status')).printed).toContain('either RAFTCHART_PASSWORD or');
    expect(await optionsOf('status', '--password=p')).toMatchObject({ password: 'p' });
    vi.stubEnv('RAFTCHART_PASSWORD', '');
    expect(await optionsOf(...serve)).toMatchObject({ password: secret, httpToken: secret });
    writeFileSync(file, '\n');
    expect((await run(...serve)).printed).toContain('names an empty file');
  });

  it('gets a warning for an unknown variable, except those of Kubernetes services', async () => {
    const variables = {
      FAVOURITE_COLOUR: 'red',
      USER: 'app',
      SERVICE_HOST: '10.0.0.1',
      PORT: 'tcp://10.0.0.1:7101',
      REDIS_SERVICE_PORT_REDIS: '6379',
      REDIS_PORT_6379_TCP_ADDR: '10.0.0.1',
    };
    for (const [name, text] of Object.entries(variables)) vi.stubEnv(`RAFTCHART_${name}`, text);
    const { warnings } = (await run(...serve)).actionArgs![0] as { warnings: string[] };
    expect(warnings).toEqual([expect.stringContaining('RAFTCHART_FAVOURITE_COLOUR is unknown')]);
    vi.stubEnv('RAFTCHART_DAT', 'd');
    expect((await run('serve', '--id=s1')).printed).toContain('did you mean RAFTCHART_DATA?');
  });

  it.each([
    ['PASWORD', 'PASSWORD'],
    ['DRAIN', 'DRAIN_MS'],
  ])('does not start a server if RAFTCHART_%s is set', async (name, meant) => {
    vi.stubEnv(`RAFTCHART_${name}`, '5');
    const { actionArgs, printed } = await run(...serve);
    expect(actionArgs).toBeUndefined();
    expect(printed).toContain(`is unknown; did you mean RAFTCHART_${meant}?`);
  });

  it('does not reach the servers of start', async () => {
    vi.stubEnv('RAFTCHART_HTTP', 'h:1');
    expect((await run(...serve, '--supervised')).actionArgs![0]).not.toHaveProperty('http');
  });
});
