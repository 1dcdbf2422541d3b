/** Sends every command that takes a pattern to a raftchart process and to `redis-server`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { freePorts } from '../../../../cli/freePorts.js';
import {
  Processes,
  redisClient,
  testWorkspace,
} from '../../../../cli/testSupport/processes.fixture.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { needs } from '../../../../testSupport/programs.js';
import { redis70 } from './realRedis.fixture.js';

const words = (text: string): string[] => text.split(' ');
const names = words(String.raw`a b c A B - ] [ ^ \ * _ ab aB a] a- b] ax a*b app:x APP:x é`);
const patterns = words(
  String.raw`* ? ?? a* A* *b app:* [a-c] [c-a] [^a] [A-C] [] [^] [ [a [a- [a-] [a-]x [-a] ` +
    String.raw`[a-c-]* [\a-c] [a\-c] [a-\]] [\]] []] a\*b \a \ a\ **a** [^a-]] *[]-a]`,
);

/** Returns all texts of up to `length` characters that have a meaning in a class. */
function classTexts(length: number): string[] {
  const rests = length === 0 ? [] : classTexts(length - 1);
  return ['', ...words('a c ] - ^ \\ *').flatMap((first) => rests.map((rest) => first + rest))];
}

const sorted = (reply: unknown): string[] => (reply as string[]).toSorted();

/** Returns the result of every use of patterns, under a label. */
async function observe(port: number): Promise<Record<string, unknown>> {
  const client = redisClient(port);
  const results: Record<string, unknown> = {};
  const record = async (command: string[], normalize: (reply: unknown) => unknown = sorted) => {
    results[command.join(' ')] = normalize(await client.call(command[0]!, command.slice(1)));
  };
  const scanned = (reply: unknown) => sorted((reply as unknown[])[1]);
  await client.mset(names.flatMap((name, index) => [name, names.length - index]));
  await client.hset(
    'hash',
    names.flatMap((name) => [name, 1]),
  );
  await client.zadd('zset', ...names.flatMap((name) => [1, name]));
  await client.sadd('set', names);
  await Promise.all(classTexts(4).map((text) => record(['KEYS', `[${text}`])));

  const subscriber = redisClient(port);
  await subscriber.subscribe(...names);
  await subscriber.ssubscribe(...names);
  for (const pattern of patterns) {
    const options = ['0', 'MATCH', pattern, 'COUNT', '1000'];
    await record(['KEYS', pattern]);
    await record(['SCAN', ...options], scanned);
    for (const key of ['hash', 'set', 'zset'])
      await record([`${key[0]}SCAN`, key, ...options], scanned);
    for (const kind of ['CHANNELS', 'SHARDCHANNELS']) await record(['PUBSUB', kind, pattern]);
  }

  const deliveries: string[] = [];
  subscriber.on('pmessage', (pattern, channel) => deliveries.push(`${pattern} ${channel}`));
  await subscriber.psubscribe(...patterns);
  for (const name of names) await record(['PUBLISH', name, 'x'], Number);
  await client.publish('the end', 'x');
  await eventually(() => expect(deliveries).toContain('* the end'));
  results.deliveries = deliveries.filter((line) => !line.endsWith('the end')).sort();

  for (const [index, pattern] of patterns.entries()) {
    const user = redisClient(port);
    await user.auth(`user${index}`, 'any');
    const allowed = (run: (name: string) => Promise<unknown>) =>
      Promise.all(
        names.map((name) =>
          run(name).then(
            () => name,
            () => 'denied',
          ),
        ),
      );
    results[`~${pattern}`] = await allowed((name) => user.get(name));
    results[`~${pattern} in a script`] = await allowed((name) =>
      user.eval("return redis.call('get', ARGV[1])", 0, name),
    );
    results[`&${pattern}`] = await allowed((name) => user.publish(name, 'x'));
    results[`&${pattern} for patterns`] = await allowed((name) => user.psubscribe(name));
  }

  // The two servers have other settings and commands, so only shared ones are compared.
  const among = (shared: string) => (reply: unknown) =>
    sorted(reply).filter((name) => words(shared).includes(name));
  for (const pattern of words(String.raw`* MAX* save s?ve [R-T]* [^s]* *\e [s-]* *|GET ge[t`)) {
    await record(['CONFIG', 'GET', pattern], among('save timeout maxclients maxmemory'));
    await record(['COMMAND', 'LIST', 'FILTERBY', 'PATTERN', pattern], among('get set config|get'));
  }

  await client.rpush('list', 'b', 'a', 'c');
  await client.hset('h:a', 'f', 2, '*', 3, 'f->g', 4);
  await client.mset('h:a->', 5, 'a*', 6, 'a?', 7);
  for (const pattern of words(
    '* ** *? ? # #* [ab] \\* h:*->f H:*->f h:*->F h:*->* h:*-> h:*->f->g h:a->*',
  )) {
    await record(['SORT', 'list', 'ALPHA', 'GET', pattern], (reply) => reply);
    await record(['SORT', 'list', 'BY', pattern], (reply) => reply);
  }
  return results;
}

describe('patterns', needs(redis70), () => {
  it('match the same names as in Redis', async () => {
    const workspace = testWorkspace();
    const users = patterns.map(
      (text, index) => `user user${index} on nopass ~${text} &${text} +@all`,
    );
    const acl = ['user default on nopass ~* &* +@all', ...users].join('\n');
    writeFileSync(join(workspace.folder, 'users.acl'), acl);
    const [port] = await freePorts(1);
    const options = `--port ${port} --bind 127.0.0.1 --save '' --aclfile users.acl`;
    workspace.runLine(`exec redis-server ${options}`, {});
    const redis = redisClient(port!);
    await eventually(() => redis.ping());
    const cluster = await Processes.reserve(workspace, 1);
    writeFileSync(join(workspace.folder, 'token'), 'open sesame');
    await cluster.bootstrap(1, '--acl-file=users.acl', '--client-token-file=token');

    const expected = await observe(port!);
    expect(expected['KEYS [\\a-c]']).toEqual(['-', 'a', 'c']);
    expect(await observe(cluster.port)).toEqual(expected);
  });
});
