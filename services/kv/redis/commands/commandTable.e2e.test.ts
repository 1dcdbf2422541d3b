/** Compares the records of the command table with those of a real Redis. */
import { spawn } from 'node:child_process';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../../../cli/freePorts.js';
import { needs } from '../../../../testSupport/programs.js';
import { withSubcommands } from '../../../platform/redis/commands/command.js';
import { redisCommands } from './commandTable.js';

type Info = [string, number, string[], number, number, number, string[]];

/** The flags that decide whether a command is allowed. */
const decisiveFlags = ['write', 'readonly', 'denyoom', 'admin', 'no_auth'];

/** The commands whose records differ on purpose, or between releases of Redis. */
const exceptions = new Set([
  // They are in `@keyspace` too.
  'sort',
  'sort_ro',
  // Here the flags say how they reach the store.
  'eval_ro',
  'evalsha_ro',
  'script|exists',
  'cluster|countkeysinslot',
  'cluster|getkeysinslot',
  // They show no more than CLUSTER NODES does.
  'cluster|replicas',
  'cluster|count-failure-reports',
  'command|getkeys',
  // Redis 7.2 added an option, and so changed their arity.
  'zrank',
  'zrevrank',
]);

it("has Redis's arity, flags, keys and ACL categories", needs('redis-server'), async () => {
  const [port] = await freePorts(1);
  const server = spawn('redis-server', [
    '--port',
    String(port),
    '--bind',
    '127.0.0.1',
    '--save',
    '',
  ]);
  const redis = new Redis(port!, { maxRetriesPerRequest: null }).on('error', () => {});
  onTestFinished(() => {
    redis.disconnect();
    server.kill('SIGKILL');
  });
  const commands = withSubcommands(redisCommands).filter(
    ({ name, run }) => run && !exceptions.has(name),
  );
  const infos = (await redis.call('COMMAND', [
    'INFO',
    ...commands.map(({ name }) => name),
  ])) as (Info | null)[];
  const differences = commands.flatMap(({ name, arity, flags, keys, categories, group }, index) => {
    const info = infos[index];
    if (!info) return [];
    const decisive = (all: readonly string[]) => decisiveFlags.filter((flag) => all.includes(flag));
    const comparesKeys = typeof keys !== 'function' && group !== 'pubsub';
    const ours = [
      arity,
      decisive(flags),
      comparesKeys && keys,
      categories.map((word) => `@${word}`),
    ];
    const theirs = [info[1], decisive(info[2]), comparesKeys && info.slice(3, 6), info[6]];
    return ours.join(' ') === theirs.join(' ')
      ? []
      : `${name}: ${ours.join(' ')}, not ${theirs.join(' ')}`;
  });
  expect(infos.filter(Boolean).length).toBeGreaterThan(200);
  expect(differences).toEqual([]);
});
