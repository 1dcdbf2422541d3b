import { describe, expect, it } from 'vitest';
import { parseSchedule, scheduleText } from '../../../sim/format/scheduleFormat.js';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { requiredOfGroups } from '../../laws/requiredSituations.js';
import { drawn } from '../../search/campaign.js';
import { type KvSchedule, kvSchedules } from './kvSchedules.js';
import { filmKv, type KvCase, playKv } from './playKv.js';

const caseOf = (run: number) => drawn(kvSchedules(), 1, run) as KvCase;

/** Runs that reach many situations. They go first, which only saves time. */
const richRuns = [6, 9, 11, 16, 17, 25, 31, 33, 34, 39, 260];

/** The requests that some situations need. The test saves time by skipping other schedules. */
const neededRequests: readonly (readonly [situation: RegExp, request: RegExp])[] = [
  [/larger than a chunk/u, /<90000>/u],
  [/larger than a message/u, /<300000>/u],
  [/subscriber/u, /PUBSUB/u],
  [/backup/u, /BACKUP/u],
  [/list-append/u, /journal/u],
  [/a list /u, /LRANGE/u],
  [/a hash /u, /HGET/u],
  [/a set /u, /SMEMBERS/u],
  [/a zset /u, /ZRANGE/u],
  [/stream|XREAD/u, /XREAD/u],
  [/bit was/u, /BITCOUNT/u],
  [/script/u, /EVAL/u],
  [/block|client had left/u, /queue/iu],
  [/expired/u, / PX /u],
  [/large value/u, /(?:SET|APPEND) [^"]*<\d{5,}>/u],
  [/WATCH|watched/u, /WATCH/u],
];

function mayReach(situation: string, { schedule }: KvCase): boolean {
  const [, request] = neededRequests.find(([pattern]) => pattern.test(situation)) ?? [];
  return request?.test(JSON.stringify(schedule.load)) ?? true;
}

describe('the search of the key-value process', () => {
  it('replays a run from its schedule file, with or without a trace', () => {
    const testCase = caseOf(0);
    const run = playKv(testCase);
    const { run: replayed, servers } = filmKv(
      parseSchedule(scheduleText(testCase), 'file') as never,
    );
    expect(run.violations).toEqual([]);
    expect(replayed.digest).toBe(run.digest);
    expect(servers).toContain('g3s1');
  });

  it('routes a delayed read again once its group has been given up', () => {
    const schedule: KvSchedule = {
      ...benignGroups(['main', 'main/2'], 1, 3_000),
      quietMs: 15_000,
      sites: [['main'], ['main/2']],
      bufferBytes: 64,
      losses: [{ at: 2_500, group: 'main/2' }],
      load: [{ at: 2_600, client: 0, command: Array.from({ length: 8 }, () => 'GET a') }],
    };
    expect(playKv({ schedule, seed: 1 }).violations).toEqual([]);
  });

  it('ends a blocking pop once its group has been given up', () => {
    const schedule: KvSchedule = {
      ...benignGroups(['main', 'main/2'], 1, 3_000),
      quietMs: 15_000,
      sites: [['main'], ['main/2']],
      losses: [{ at: 2_500, group: 'main/2' }],
      load: [{ at: 2_600, client: 0, command: ['BLPOP a 0.1'] }],
    };
    expect(playKv({ schedule, seed: 1 }).violations).toEqual([]);
  });

  it('decides a history whose pipelines wait for seconds behind a lost group', () => {
    const { sometimes, history } = playKv(drawn(kvSchedules(), 317_917_658, 2) as KvCase);
    const late = history.filter(({ called, returned = called }) => returned - called > 10_000);
    expect(late.length).toBeGreaterThan(40);
    expect(sometimes['a history was strictly serializable']).toBe(1);
  });

  it('reaches every required situation, and finds no violation', () => {
    const missed = new Set(requiredOfGroups);
    for (const run of new Set([...richRuns, ...Array(1_000).keys()])) {
      if (missed.size === 0) break;
      const testCase = caseOf(run);
      if (![...missed].some((situation) => mayReach(situation, testCase))) continue;
      const { violations, sometimes } = playKv(testCase);
      expect(violations, `run ${run}`).toEqual([]);
      for (const situation of missed) if (sometimes[situation]! > 0) missed.delete(situation);
    }
    expect([...missed]).toEqual([]);
  });
});
