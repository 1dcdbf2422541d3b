/** Plays each lesson, and checks that every step shows what its text says. */
import { describe, expect, it } from 'vitest';
import { record } from '../../../testSupport/runs/scenarios.fixture.js';
import { eventOfStep, lessons } from '../../../ui/playground/lessons.js';
import { roleIn, type ServerState } from '../../../ui/playground/recording.js';

/** Formats a server as its role's initial, its term, and its log, with `|` at the commit index. */
function summary(server: ServerState): string {
  const terms = server.log.entries.map(({ term }) => term).join('');
  const role = server.status === 'up' ? roleIn(server)[0] : 'x';
  const log = `${terms.slice(0, server.commitIndex)}|${terms.slice(server.commitIndex)}`;
  return `${role}${server.term}:${log}`;
}

const expected: Readonly<Record<string, readonly string[]>> = {
  election: [
    'f1:|1 f1:|1 f1:|1 f1:|1 f1:|1',
    'p1:|1 f1:|1 f1:|1 f1:|1 f1:|1',
    'c2:|1 f2:|1 f1:|1 f2:|1 f1:|1',
    'l2:|12 f2:|1 f2:|1 f2:|1 f2:|1',
    'x2:12| f2:12| f2:12| f2:12| f2:12|',
    'x2:12| l3:12|3 f3:12| f3:12| f3:12|',
    'f3:123| l3:123| f3:123| f3:123| f3:123|',
  ],
  'split-vote': [
    'f1:|1 p1:|1 p1:|1 f1:|1 x1:|1',
    'f1:|1 c2:|1 c2:|1 f1:|1 x1:|1',
    'f2:|1 c2:|1 c2:|1 f2:|1 x1:|1',
    'f2:|1 c2:|1 c2:|1 f2:|1 x1:|1',
    'p2:|1 c2:|1 c2:|1 f2:|1 x1:|1',
    'l3:|13 f3:|1 f3:|1 f3:|1 x1:|1',
  ],
  replication: [
    'l2:12|2 f2:12| f2:12| f2:12| x2:12|',
    'l2:12|2 f2:12| f2:12| f2:12|2 x2:12|',
    'l2:122| f2:12|2 f2:12|2 f2:12|2 x2:12|',
    'l2:122| f2:122| f2:122| f2:122| f2:122|',
    'l2:122|2 f2:122| f2:122| f2:122| f2:122|',
    'l2:122|2 f3:122|3 f3:122|3 f3:122|3 l3:1223|',
    'f3:1223| f3:1223| f3:1223| f3:1223| l3:1223|',
  ],
  'figure-8': [
    'l2:12|2 f2:12|2 f2:12| f2:12| f2:12|',
    'l2:12|2 f2:12|2 f3:12| f3:12| l3:12|3',
    'l4:12|24 f4:12|2 f4:12| f4:12| f3:12|3',
    'l4:12|24 f4:12|24 f4:12|2 f4:12|2 f3:12|3',
    'f4:12|24 f4:12|24 f5:12|2 f5:12|2 l5:12|35',
    'f4:12|24 p4:12|24 f5:12|3 f5:12|3 l5:12|35',
    'f4:122|4 f4:122|4 f5:12|2 f5:12|2 l5:12|35 Nothing Acknowledged Is Lost',
  ],
  'stale-reads': [
    'l2:122| f2:122| f2:122| f2:122| f2:122|',
    'l2:122| f3:1223|3 l3:12233| f3:1223|3 f3:1223|3',
    'l2:122| f3:12233| l3:12233| f3:12233| f3:12233|',
    'f2:122| f3:12233| l3:12233| f3:12233| f3:12233|',
    'f2:122| f3:12233| l3:12233| f3:12233| f3:12233|',
    'l2:122| f3:12233| l3:12233| f3:12233| f3:12233| Fresh Reads',
  ],
};

describe.each(lessons)('the lesson $id', (lesson) => {
  it('reaches each of its steps, and violates an invariant only with a bug', () => {
    const real = record(lesson.scenario);
    expect([real.violations, real.verdict]).toEqual([[], undefined]);
    expect(lesson.steps.length).toBeLessThanOrEqual(7);
    const seen = lesson.steps.map(({ bug }, step) => {
      const recording = bug === undefined ? real : record({ ...lesson.scenario, bug });
      const { at, servers } = recording.events[eventOfStep(lesson, step, recording)]!;
      const broken = recording.violations.filter((it) => it.at <= at).map(({ law }) => law);
      return [...servers.map(summary), ...broken.slice(-1)].join(' ');
    });
    expect(seen).toEqual(expected[lesson.id]);
  });
});
