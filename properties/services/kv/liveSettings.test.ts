/** Checks, in simulated processes, the settings that CONFIG SET changes, and SCRIPT KILL. */
import { describe, expect, it } from 'vitest';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { simulateGroups } from '../../../sim/groups/simulatedGroups.js';
import { slow } from '../../../testSupport/sampling.js';
import { encodeRequests, isError, ReplyParser, type RespValue } from './respClient.js';
import { launchKvProcess } from './simulatedProcess.js';

/** Commands that one connection sends to a process, this many ms after the start. */
type Step = readonly [atMs: number, process: number, ...commands: (string | readonly string[])[]];

const startMs = 5_000;
/** A script advances by one pause in each ms. */
const turns = { entriesPerTurnMax: 1, turnMs: 1 };

/** Reduces an error to its code, and that of its cause. */
const summaryOf = (reply: RespValue): RespValue =>
  isError(reply) ? reply.error.match(/^[A-Z]+|(?<=because of: )[A-Z]+/gu)!.join(' ') : reply;

/** Runs three processes, and returns the replies of each step. */
function play(groups: readonly string[], steps: readonly Step[], overrides = {}): RespValue[][] {
  const endMs = startMs + steps.at(-1)![0] + 1_000;
  const schedule = { ...benignGroups(groups, 3, endMs), quietMs: 0, turns, ...overrides };
  const replies = steps.map((): RespValue[] => []);
  const { violations } = simulateGroups({
    schedule,
    seed: 1,
    workload(context) {
      for (const [index, [atMs, process, ...commands]] of steps.entries()) {
        const parser = new ReplyParser();
        const onData = (chunk: Uint8Array) => {
          for (const reply of parser.push(chunk)) replies[index]!.push(summaryOf(reply));
        };
        const requests = commands.map((line) =>
          typeof line === 'string' ? line.split(' ') : line,
        );
        context.clock.schedule(startMs + atMs, () => {
          const socket = context.processes()[process]!.connect({ onData, onClose: () => {} });
          socket!.send(encodeRequests(requests));
        });
      }
      return {
        history: [],
        laws: [],
        request: () => {},
        launch: (site) => launchKvProcess(site, schedule, context),
      };
    },
  });
  expect(violations).toEqual([]);
  return replies;
}

/** A script that sets `a`, and then pauses once in each turn of a loop. */
const script = (turns: string) => [
  'EVAL',
  "redis.call('SET', KEYS[1], 'script') local long = ('x'):rep(2^20) " +
    `for _ = 1, ${turns} do local _ = long == long end return 1`,
  '1',
  'a',
];

describe('a long script', () => {
  it('makes commands fail with BUSY, and SCRIPT KILL confirms its rollback', () => {
    const replies = play(
      ['main'],
      [
        [0, 0, 'CONFIG SET lua-time-limit 1', 'SET a before', 'SCRIPT KILL'],
        [0, 1, 'CONFIG SET busy-reply-threshold 0'],
        [500, 0, script('math.huge')],
        [540, 0, 'INCR n', 'GET a', 'DBSIZE', 'BLPOP jobs 0', 'PING'],
        [540, 0, 'MULTI', 'INCR n', 'EXEC', 'MULTI', 'SCRIPT KILL', 'EXEC'],
        [540, 0, 'SCRIPT KILL', 'GET a', 'GET n', 'SCRIPT KILL'],
        [540, 1, 'GET a'],
        [540, 2, 'GET a'],
      ],
    );
    expect(replies).toEqual([
      ['OK', 'OK', 'NOTBUSY'],
      ['OK'],
      ['ERR'],
      ['BUSY', 'BUSY', 'BUSY', 'BUSY', 'PONG'],
      [
        'OK',
        'BUSY',
        'EXECABORT BUSY',
        'OK',
        'QUEUED',
        [{ error: expect.stringMatching('cannot wait') }],
      ],
      ['OK', 'before', null, 'NOTBUSY'],
      ['before'],
      ['before'],
    ]);
  });

  it('that completes is reported as such by every process', slow, () => {
    const kills = [0, 1, 2].map((process): Step => [40, process, 'SCRIPT KILL', 'GET a']);
    const [result, ...replies] = play(['main'], [[0, 0, script('280')], ...kills]);
    expect(result).toEqual([1]);
    expect(replies).toEqual(kills.map(() => ['UNKILLABLE', 'script']));
  });

  it('leaves the keys of other groups available', slow, () => {
    const [, , replies] = play(
      ['main', 'main/2'],
      [
        [0, 0, 'CONFIG SET lua-time-limit 1'],
        [500, 0, script('math.huge')],
        [540, 0, 'INCR {a}n', 'INCR b', 'MSET a 1 b 1', 'MULTI', 'INCR b', 'EXEC'],
      ],
    );
    expect(replies).toEqual(['BUSY', 1, 'BUSY', 'OK', 'QUEUED', [2]]);
  });
});

describe('CONFIG SET maxmemory', () => {
  it('on one process stops growing writes on all, until it is taken back', slow, () => {
    const replies = play(
      ['main', 'main/2'],
      [
        [0, 0, 'MSET a 1 b 1'],
        [500, 1, 'CONFIG SET maxmemory 1', 'SET a 2', 'CONFIG SET maxmemory 2gb'],
        [3_500, 0, 'SET b 2', 'DEL b', 'CONFIG GET maxmemory'],
        [3_500, 2, 'SET a 2', 'GET a'],
        [4_000, 1, 'CONFIG SET maxmemory 0'],
        [7_000, 2, 'SET a 2'],
      ],
    );
    expect(replies.slice(1)).toEqual([
      ['OK', 'OOM', 'ERR'],
      ['OOM', 1, ['maxmemory', String(2 ** 30)]],
      ['OOM', '1'],
      ['OK'],
      ['OK'],
    ]);
  });
});

it.each([
  { source: 'log', settings: {} },
  { source: 'snapshot', settings: { snapshotAfterEntries: 100 } },
])('a process whose $source has a time of full memory stops no writes', slow, ({ settings }) => {
  const fault = { kind: 'kill', server: 2 };
  const windows = [{ group: 'main', at: startMs + 6_000, dur: 500, fault }];
  const whileFull = Array.from({ length: 150 }, (_, n): Step => [100 + 20 * n, 0, 'DEL other']);
  const writes = Array.from({ length: 10 }, (_, n): Step => [7_000 + 500 * n, 0, 'SET a 1']);
  const replies = play(
    ['main'],
    [
      [0, 0, ['SET', 'large', 'x'.repeat(60_000)]],
      [50, 0, ['SET', 'larger', 'x'.repeat(60_000)]],
      ...whileFull,
      [3_200, 0, 'SET a 1', 'FLUSHALL'],
      ...writes,
    ],
    { windows, settings, dataBytes: 100_000, turns: { ...turns, turnMs: 20 } },
  );
  expect(replies.slice(-11)).toEqual([['OOM', 'OK'], ...writes.map(() => ['OK'])]);
});
