/** Tests the playground without a browser: recordings, tools, limits and the challenge. */
import { describe, expect, inject, it } from 'vitest';
import { parseSchedule } from '../../../sim/format/scheduleFormat.js';
import { record, serversAt, use, useAll } from '../../../testSupport/runs/scenarios.fixture.js';
import { extendRun, initialScenario, withoutLaterFaults } from '../../../ui/playground/edits.js';
import { knownBugs, lostWriteLaw } from '../../../ui/playground/knownBugs.js';
import { lessons } from '../../../ui/playground/lessons.js';
import { leaderAmong, type Recording } from '../../../ui/playground/recording.js';
import { tools } from '../../../ui/playground/tools.js';
import { play } from '../play.js';
import { recordFile } from './recordFile.js';
import { challengeCase, lostWriteIn, shrinkCase } from './searchLostWrite.js';

const isSampling = !inject('triesAll');
const load = initialScenario.schedule.load.filter(({ at }) => at < 2_000);
const base = record({
  ...initialScenario,
  schedule: { ...initialScenario.schedule, forMs: 2_000, load },
});
const statuses = (run: Recording, ms = 2_000) => serversAt(run, ms).map(({ status }) => status);
const upTo = ({ events }: Recording, ms: number) => events.filter(({ at }) => at <= ms);
const lawsBroken = ({ violations }: Recording) => violations.map(({ law }) => law);

describe('every tool', () => {
  const names = tools.flatMap(({ name, modes }) => modes.map((mode) => `${name}: ${mode.name}`));

  it.each(names.filter((_, n) => !isSampling || n % 8 === 0))(
    '%s keeps the past, changes the future, and replays with the same digest',
    (name) => {
      const edited = use(base, 755, name);
      expect(upTo(edited, 755)).toEqual(upTo(base, 755));
      expect(edited.events.map(({ text }) => text)).not.toEqual(base.events.map((it) => it.text));
      expect(play(parseSchedule(edited.file, 'file')).digest).toBe(edited.digest);
      expect([edited.violations, edited.verdict]).toEqual([[], undefined]);
    },
  );
});

describe('a recording', () => {
  it('has the guards, rule, changes and effects of a step', () => {
    const { step } = base.events.find(({ text }) => text.includes('grants its vote'))!;
    expect(step!.guards).toContainEqual({ guard: 'mayGrantVote', holds: true });
    expect(step!.rules).toContain('grantVote');
    expect(step!.changes).toContainEqual(['votedFor', '', 'S1']);
    expect(step!.effects).toContain('send RequestVoteResponse to S1 [yes] once durable');
  });

  it('knows when an election timer will fire', () => {
    const { at, server } = base.events.find(({ text }) => text.includes('times out'))!;
    expect(serversAt(base, 100)[server!]!.timer![1]).toBe(at);
  });
});

describe('the tools', () => {
  it('end a fault without changing its past', () => {
    const killed = use(base, 755, 'Kill: Process');
    const restarted = use(killed, 1_300, 'Restart');
    expect([statuses(killed)[0], statuses(restarted)[0]]).toEqual(['down', 'up']);
    expect(upTo(restarted, 1_300)).toEqual(upTo(killed, 1_300));
    const paused = use(use(base, 755, 'Pause'), 900, 'Pause');
    expect([statuses(paused, 800)[0], statuses(paused, 950)[0]]).toEqual(['paused', 'up']);
  });

  it('cut one link, in one direction or both', () => {
    const lostLinks = ({ messages }: Recording) =>
      new Set(messages.flatMap((it) => (it.lostAfter ? `${it.from}>${it.to}` : [])));
    expect(lostLinks(use(base, 755, 'Cut: One way', 1, 0))).toEqual(new Set(['1>0']));
    expect(lostLinks(use(base, 755, 'Cut: Both ways', 1, 0))).toEqual(new Set(['0>1', '1>0']));
  });

  it('add and remove members', () => {
    const changed = use(use(base, 600, 'Members: Add a server'), 1_200, 'Members: Remove', 2);
    expect(serversAt(changed, 2_000)[0]!.voters).toEqual([[0, 1, 3, 4, 5]]);
    expect(statuses(changed)).toEqual(['up', 'up', 'removed', 'up', 'up', 'up', 'spare']);
  });

  it('send a request to the chosen server', () => {
    const outcomes = [0, 1].map((server) => {
      const { operations } = use(base, 600, 'Write: Add 10', server);
      return operations.find(({ client }) => client === 1)!.outcome;
    });
    expect(outcomes).toEqual(['done', 'notDone']);
  });

  it('say why a server with a wiped disk stays down', () => {
    const wiped = use(base, 600, 'Disk: Wipe', 3);
    expect(wiped.events.map(({ text }) => text).join()).toContain('S4 detects a damaged disk');
    expect(() => use(wiped, 900, 'Restart', 3)).toThrow('S4 has lost its data');
  });

  it('fork without the later faults, and extend a run without changing it', () => {
    const { scenario, messages } = use(use(base, 755, 'Drop'), 900, 'Kill: Power');
    expect(record(withoutLaterFaults(scenario, 700, messages)).digest).toBe(base.digest);
    expect(upTo(record(extendRun(base.scenario)), 2_000)).toEqual(base.events);
  });
});

describe('a schedule from a link', () => {
  const crashLoop = { kind: 'crashLoop', server: 0, everyMs: 1 };

  it.each([
    [{ servers: 9 }, 'servers'],
    [{ servers: 3, forMs: 1e9 }, 'longer than 120 s'],
    [{ servers: 3, groups: ['main'] }, 'several groups'],
    [
      { servers: 3, load: Array.from({ length: 2_001 }, (_, at) => ({ at, client: 0 })) },
      'load has more than 2000',
    ],
    [{ servers: 3, windows: [{ at: 1, dur: 1e6, fault: crashLoop }] }, 'longer than 120 s'],
  ])('is rejected with the reason (%#)', (schedule, reason) => {
    expect(() => recordFile(JSON.stringify(schedule), undefined)).toThrow(reason);
  });

  it('cannot name a mutant that the page does not offer', () => {
    expect(() => recordFile('{"servers":3}', 'B14')).toThrow('unknown bug');
  });

  it('is stopped once it has too many events', () => {
    const settings = { heartbeatMs: 1, commitNoticeMs: 1 };
    const file = JSON.stringify({ servers: 7, forMs: 100_000, settings });
    expect(() => recordFile(file, undefined)).toThrow('more than 50000 events');
  });
});

describe('the challenge', () => {
  const bugs = knownBugs.filter(({ hint }) => hint !== undefined).map(({ id }) => id);
  const cases = Array.from({ length: 100 }, (_, number) => challengeCase(number));

  it('offers at least five bugs', () => {
    expect(bugs.length).toBeGreaterThanOrEqual(5);
  });

  it.each(bugs)('is won by the search with %s, and by its schedule only with that bug', (bug) => {
    const found = cases.find((testCase) => lostWriteIn(testCase, bug) !== undefined)!;
    const small = shrinkCase(found, bug);
    const recording = record({ ...small, bug });
    expect(lawsBroken(recording)).toContain(lostWriteLaw);
    expect(recording.isWithinModel).toBe(true);
    expect(small.schedule.forMs).toBeLessThan(found.schedule.forMs + 300);
    expect(lawsBroken(record(small))).toEqual([]);
  });

  it('is not won by the search with the real servers', () => {
    expect(cases.filter((testCase) => lostWriteIn(testCase, undefined))).toEqual([]);
  });
});

describe('the hint of a known bug', () => {
  const writes = (count: number) => Array.from({ length: count }, () => ['Write: Add 10'] as const);
  const onEach = (name: string, servers: readonly number[]) =>
    servers.map((server) => [name, server] as const);

  /** Each hint as clicks on the page's first run, from the time `ms` on. S1 leads at first. */
  const clicksByBug: Record<string, (run: Recording, ms: number) => Recording> = {
    B8(run, ms) {
      run = useAll(run, ms, [['Cut: Isolate', 0], ...writes(8)]);
      const { returned } = run.operations.find(
        ({ called, input, outcome }) => called > ms && input !== undefined && outcome === 'done',
      )!;
      const successor = leaderAmong(serversAt(run, returned!))!;
      const kills = onEach('Kill: Process', [successor, successor === 1 ? 2 : 1]);
      return useAll(run, returned! + 30, [...kills, ['Cut: Isolate', 0]]);
    },
    B24(run, ms) {
      const faults = [...onEach('Cut: Isolate', [3, 4]), ['Disk: Hang', 0] as const];
      run = useAll(useAll(run, ms, faults), ms + 10, writes(3));
      run = useAll(run, ms + 100, onEach('Kill: Power', [0, 1, 2]));
      return useAll(run, ms + 120, [['Restart', 0], ...faults]);
    },
    B6(run, ms) {
      const cuts = [0, 1, 2].flatMap((a) => [3, 4].map((b) => ['Cut: Both ways', a, b] as const));
      return useAll(run, ms, [['Delay: Duplicate all'], ...cuts, ...writes(1)]);
    },
    B19(run, ms) {
      const delays = [1, 2, 3, 4].map((to) => ['Delay: By 100 ms', 0, to] as const);
      run = useAll(useAll(run, ms, writes(1)), ms + 1, delays);
      run = useAll(run, ms + 1, writes(1));
      const { returned } = run.operations.findLast(({ client }) => client === 1)!;
      return use(run, returned!, 'Kill: Process', 0);
    },
    B16: ({ scenario: { bug } }) =>
      record({ ...lessons.find(({ id }) => id === 'figure-8')!.scenario, bug }),
  };

  it.each(knownBugs.filter(({ hint }) => hint))('loses a write: $name', ({ id: bug }) => {
    const { scenario } = base;
    const start = record({ ...scenario, bug, schedule: { ...scenario.schedule, forMs: 2_500 } });
    const run = clicksByBug[bug]!(start, 720);
    expect(lawsBroken(run)).toContain(lostWriteLaw);
    expect(run.isWithinModel).toBe(true);
    expect(lawsBroken(record({ ...run.scenario, bug: undefined }))).toEqual([]);
  });
});
