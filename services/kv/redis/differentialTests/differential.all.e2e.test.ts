/**
 * Sends random command sequences to the Redis front end and to `redis-server`, and compares every
 * reply and the final data. A failure is shrunk to a few commands.
 *
 * For a longer campaign, set REDIS_COMMANDS to the number of commands and REDIS_SEED to a seed.
 */
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { needs } from '../../../../testSupport/programs.js';
import { transactionCommands } from '../../../platform/redis/commands/transactionCommands.js';
import { encodeCommand } from '../../../platform/redis/protocol/commandEncoding.js';
import { storeCommands } from '../../store/commands/commandTable.js';
import { operation } from '../../store/kvCommand.js';
import { localPort } from '../../testSupport/commandPort.contract.js';
import { testFrontEnd } from '../../testSupport/testClient.fixture.js';
import { differences } from './differences.fixture.js';
import {
  parseReplies,
  type RealRedis,
  type Resp,
  redis70,
  startRealRedis,
  type Words,
} from './realRedis.fixture.js';
import {
  readEverything,
  relayScripts,
  sequences,
  sleep,
  tableNameOf,
} from './sequences.fixture.js';

const commandCount = Number(process.env.REDIS_COMMANDS ?? 20_000);
const seed = Number(process.env.REDIS_SEED ?? 1);
/** A sequence has at least this many compared commands on average. */
const commandsPerSequence = 250;
/** Our store is restored from its own snapshot before the command at this index of a sequence. */
const restoreIndex = 100;

function runOnFrontEnd(commands: readonly Words[]): Resp[] {
  const port = localPort(Date.now());
  port.execute(encodeCommand(operation.requireLevel5, 0), () => {});
  const client = testFrontEnd(port).connect();
  return commands.map((words, index) => {
    if (index === restoreIndex) port.store.restore([...port.store.snapshot()]);
    if (words === sleep.words) port.nowMs += sleep.ms;
    const replies = parseReplies(client.send(...words));
    return replies.length === 1 ? replies[0]! : ['not one reply', ...replies];
  });
}

/** A command that both servers have executed or rejected, with their replies. */
interface Exchange {
  readonly words: Words;
  readonly ours: Resp;
  readonly redis: Resp;
}

/** Pairs commands with replies. Those that EXEC returns are paired with the queued commands. */
function* exchangesOf(
  commands: readonly Words[],
  ourReplies: readonly Resp[],
  redisReplies: readonly Resp[],
): Generator<Exchange> {
  let queued: Words[] = [];
  for (const [index, words] of commands.entries()) {
    const [ours, redis] = [ourReplies[index]!, redisReplies[index]!];
    if (words[0] === 'multi' && redis === '+OK') queued = [];
    if (ours === '+QUEUED' && redis === '+QUEUED') queued.push(words);
    else if (words[0] === 'exec' && typeof redis !== 'string' && ours.length === redis.length) {
      yield { words, ours: ours[0]!, redis: redis[0]! };
      yield* exchangesOf(queued, ours.slice(1) as Resp[], redis.slice(1));
    } else yield { words, ours, redis };
  }
}

const abbreviated = (value: unknown): string => JSON.stringify(value).slice(0, 500);

it('tolerates only the differences that the manual lists', () => {
  const page = readFileSync(
    new URL('../../../../docs/3-reference/redis-differences.md', import.meta.url),
    'utf8',
  );
  const rowNames = [...page.matchAll(/^\| (\w.*?) +\|/gmu)].map(([, name]) => name).slice(1);
  expect(rowNames).toEqual(differences.map(({ name }) => name));
});

describe('the Redis front end and redis-server 7.0', needs(redis70), () => {
  let server: RealRedis;
  beforeAll(async () => {
    server = await startRealRedis();
    // Redis then trims a stream with `~` by the number of entries alone, as we do for short ones.
    await server.send([['config', 'set', 'stream-node-max-bytes', '0']]);
  });
  afterAll(() => server.stop());

  it('agree on random sequences of all data commands', async () => {
    let comparedCount = 0;
    const succeeded = new Set<string>();
    const property = fc.property(fc.constantFrom('2', '3'), sequences, async (resp, steps) => {
      const commands = [...steps.flat(), readEverything];
      const setup = [['reset'], ['hello', resp], ['flushall'], ['script', 'flush']];
      const all = [...setup, ...commands];
      const [redisReplies, ourReplies] = [server.send(all), runOnFrontEnd(all)];
      const exchanges = exchangesOf(
        commands,
        ourReplies.slice(setup.length),
        (await redisReplies).slice(setup.length),
      );
      for (const { words, ours, redis } of exchanges) {
        comparedCount++;
        if (ours[0] !== '-') succeeded.add(tableNameOf(words));
        if (isDeepStrictEqual(ours, redis)) continue;
        const call = relayScripts.includes(words[1]!) ? words.slice(3) : words;
        const difference = differences.find(({ explains }) => explains?.(call, ours, redis));
        if (difference?.changesData) return;
        if (difference !== undefined) continue;
        const [command, ourText, redisText] = [words, ours, redis].map(abbreviated);
        throw new Error(`${command}\n  here:  ${ourText}\n  Redis: ${redisText}`);
      }
    });
    await fc.assert(property, { seed, numRuns: Math.ceil(commandCount / commandsPerSequence) });

    expect(comparedCount).toBeGreaterThanOrEqual(commandCount);
    const names = [...storeCommands, ...transactionCommands].map(({ name }) => name);
    expect(names.filter((name) => !succeeded.has(name))).toEqual([]);
  });
});
