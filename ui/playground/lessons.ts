/** The playground's lessons. Each has a schedule, and steps that pause at events of its run. */
import type { Fault, FaultWindow } from '../../sim/faults/fault.js';
import type { Schedule } from '../../sim/schedule.js';
import { untilHealedMs } from './edits.js';
import type { Recording, Scenario } from './recording.js';

export interface LessonStep {
  /** The step ends at the next event whose text starts with `until[0]` and contains `until[1]`. */
  readonly until: readonly [start: string, part: string];
  /** How long playback continues after the step's event, in virtual ms, to show its messages. */
  readonly plusMs?: number;
  /** The server whose statechart is shown. */
  readonly focus: number;
  readonly title: string;
  /**
   * Makes the step a quiz, with its choices and the index of the correct choice. `title` is then
   * the question, and `say` is shown once the user has answered.
   */
  readonly ask?: { readonly choices: readonly string[]; readonly answer: number };
  readonly say: string;
  /** The id of a known bug to inject. The step then reruns the same schedule with that bug. */
  readonly bug?: string;
}

export interface Lesson {
  readonly id: string;
  readonly title: string;
  /** The part of the Raft paper that the lesson covers. */
  readonly source: string;
  readonly scenario: Scenario;
  readonly steps: readonly LessonStep[];
}

/**
 * Returns the index of the event at which a step ends, or -1. The search starts after the previous
 * step's event, or at the start of the run if the two steps inject different bugs.
 */
export function eventOfStep(lesson: Lesson, step: number, recording: Recording): number {
  const { until, bug } = lesson.steps[step]!;
  const isSameRun = step > 0 && lesson.steps[step - 1]!.bug === bug;
  const previous = isSameRun ? eventOfStep(lesson, step - 1, recording) : -1;
  return recording.events.findIndex(
    ({ text }, index) => index > previous && text.startsWith(until[0]) && text.includes(until[1]),
  );
}

function scenario(seed: number, schedule: Partial<Schedule<number>>): Scenario {
  const baseSchedule = {
    servers: 5,
    latencyMs: 15,
    forMs: 3_000,
    windows: [],
    load: [],
    deviations: [],
  };
  return { seed, schedule: { ...baseSchedule, ...schedule } };
}

function faultWindow(at: number, endMs: number, fault: Fault): FaultWindow {
  return { at, dur: endMs - at, fault };
}

const election: Lesson = {
  id: 'election',
  title: 'Electing a leader',
  source: '§5.2',
  scenario: scenario(1, { windows: [faultWindow(500, 1_100, { kind: 'kill', server: 0 })] }),
  steps: [
    {
      until: ['S5', 'starts in term'],
      plusMs: 120,
      focus: 0,
      title: 'Five followers wait for a leader.',
      say: 'The arc around each server is its election timer. Each timer has a random length.',
    },
    {
      until: ['S1', 'times out'],
      plusMs: 8,
      focus: 0,
      title: 'The timer of S1 runs out first.',
      say: 'It asks whether the others would vote for it. This pre-vote changes nothing yet.',
    },
    {
      until: ['S2', 'grants its vote'],
      focus: 1,
      title: 'S1 starts term 2, and S2 votes for it.',
      say: 'A server has one vote in each term. It sends the vote only once it is on disk.',
    },
    {
      until: ['S1', 'becomes leader'],
      plusMs: 8,
      focus: 0,
      title: 'Can another server win term 2 as well?',
      ask: { choices: ['Yes', 'No'], answer: 1 },
      say: 'S1 has three of five votes. Any other majority would need one of them.',
    },
    {
      until: ['Fault', 'S1 killed'],
      plusMs: 130,
      focus: 1,
      title: 'The leader dies.',
      say: 'Its heartbeats kept resetting the timers. Without them, the timers run down.',
    },
    {
      until: ['S2', 'becomes leader'],
      plusMs: 8,
      focus: 1,
      title: 'S2 wins term 3. What will S1 do when it restarts?',
      ask: { choices: ['Lead again', 'Follow S2'], answer: 1 },
      say: 'Every server starts as a follower, and adopts any higher term that it sees.',
    },
    {
      until: ['S1', 'appends entry 3'],
      focus: 0,
      title: 'S1 is back, as a follower of term 3.',
      say: 'It has also received the entry that it missed.',
    },
  ],
};

const splitVote: Lesson = {
  id: 'split-vote',
  title: 'A split vote',
  source: '§5.2',
  scenario: scenario(122, {
    windows: [faultWindow(10, untilHealedMs, { kind: 'kill', server: 4 })],
  }),
  steps: [
    {
      until: ['S3', 'times out'],
      plusMs: 8,
      focus: 2,
      title: 'S2 and S3 time out at almost the same moment.',
      say: 'S5 is down, but a majority of five is still three.',
    },
    {
      until: ['S2', 'starts an election'],
      plusMs: 8,
      focus: 1,
      title: 'Both become candidates of term 2.',
      say: 'Each votes for itself. Their requests race to S1 and S4.',
    },
    {
      until: ['S1', 'denies its vote'],
      focus: 0,
      title: 'S1 has voted for S3, so it denies S2.',
      say: 'The guard mayGrantVote says no. S4 has done the opposite.',
    },
    {
      until: ['S3', 'counts the vote'],
      focus: 2,
      title: 'Two votes each. Who leads term 2?',
      ask: { choices: ['S2', 'S3', 'No server'], answer: 2 },
      say: 'Neither has three votes. A term can end without a leader; that only costs time.',
    },
    {
      until: ['S1', 'times out'],
      plusMs: 8,
      focus: 0,
      title: 'New random timers break the tie.',
      say: 'This time S1 is well ahead of the others.',
    },
    {
      until: ['S1', 'becomes leader'],
      plusMs: 8,
      focus: 0,
      title: 'S1 wins term 3.',
      say: 'In a new term every server has a new vote, and both candidates gave theirs to S1.',
    },
  ],
};

const replication: Lesson = {
  id: 'replication',
  title: 'Replicating the log',
  source: '§5.3',
  scenario: scenario(1, {
    windows: [
      faultWindow(390, 600, { kind: 'kill', server: 4 }),
      faultWindow(790, 1_300, { kind: 'isolate', server: 0 }),
    ],
    load: [
      { at: 400, client: 0, command: 5 },
      { at: 800, client: 0, command: 7 },
    ],
  }),
  steps: [
    {
      until: ['S1', 'receives a write'],
      plusMs: 8,
      focus: 0,
      title: 'alice adds 5. The leader appends entry 3.',
      say: 'The entry is dashed, because it is not committed. Copies go to all followers.',
    },
    {
      until: ['S', 'appends entry 3'],
      plusMs: 9,
      focus: 0,
      title: 'S5 is down. Must alice wait for it?',
      ask: { choices: ['Yes', 'No'], answer: 1 },
      say: 'An entry is committed once a majority has it on disk.',
    },
    {
      until: ['S1', 'commits up to 3'],
      focus: 0,
      title: 'Three disks hold entry 3, so S1 commits it.',
      say: 'alice gets her result. The followers learn the commit index from the next message.',
    },
    {
      until: ['S5', 'appends entry 3'],
      focus: 4,
      title: 'S5 restarts and catches up.',
      say: 'The guard logOk checks that the entry before the new one matches the leader’s.',
    },
    {
      until: ['S1', 'appends entry 4'],
      plusMs: 4,
      focus: 0,
      title: 'S1 is cut off, and appends “add 7”. Will it survive?',
      ask: { choices: ['Yes', 'Perhaps not'], answer: 1 },
      say: 'Only one disk holds it, so S1 cannot commit it, and alice gets no acknowledgement.',
    },
    {
      until: ['S', 'commits up to 4'],
      focus: 0,
      title: 'The others elect a leader, and commit their own entry 4.',
      say: 'The logs differ at index 4: the terms tell the two entries apart.',
    },
    {
      until: ['S1', 'overwrites entry 4'],
      focus: 0,
      title: 'The network heals, and the leader’s log wins.',
      say: 'S1 overwrites its entry. Nothing that was acknowledged is lost.',
    },
  ],
};

const figureEight: Lesson = {
  id: 'figure-8',
  title: 'Why a leader commits only its own term',
  source: 'Figure 8',
  scenario: scenario(5, {
    settings: { entriesPerMessageMax: 1, messagesInFlightMax: 1 },
    windows: [
      faultWindow(490, 790, { kind: 'partition', side: [0, 1] }),
      faultWindow(710, 1_332, { kind: 'isolate', server: 4 }),
      faultWindow(1_332, 2_300, { kind: 'partition', side: [0, 1] }),
    ],
    load: [{ at: 500, client: 0, command: 5 }],
  }),
  steps: [
    {
      until: ['S2', 'appends entry 3'],
      focus: 0,
      title: 'Entry 3 of term 2 reaches only S2.',
      say: 'S1 and S2 are cut off from the others. In this run, a message carries one entry.',
    },
    {
      until: ['Fault', 'S5 isolated'],
      focus: 4,
      title: 'S5 wins term 3, and is cut off at once.',
      say: 'It has its own entry 3: the no-op that every new leader appends.',
    },
    {
      until: ['S1', 'becomes leader'],
      plusMs: 8,
      focus: 0,
      title: 'S1 returns, and wins term 4.',
      say: 'Unlike in the paper’s figure, it appends a no-op. But S3 and S4 need entry 3 first.',
    },
    {
      until: ['S1', '“stored 3” from S4'],
      focus: 0,
      title: 'Entry 3 is on four of five servers. Is it safe?',
      ask: { choices: ['Yes', 'Not yet'], answer: 1 },
      say: 'S5 has a later last term than S3 and S4, and could win. So S1 waits for entry 4.',
    },
    {
      until: ['S5', 'becomes leader'],
      plusMs: 8,
      focus: 4,
      title: 'S1 and S2 are cut off again, and S5 does win.',
      say: 'Had entry 4 reached a majority, that majority would have denied S5 its votes.',
    },
    {
      until: ['S4', 'overwrites entr'],
      plusMs: 2,
      focus: 3,
      title: 'S5 overwrites entry 3.',
      say: 'No harm is done: the entry was never committed, and alice got no acknowledgement.',
    },
    {
      until: ['S5', 'becomes leader of term 5'],
      focus: 4,
      bug: 'B16',
      title: 'The same faults, with a leader that counts copies.',
      say: 'With this bug, S1 committed entry 3 and told alice. S5 lacks it: her write is lost.',
    },
  ],
};

const staleReads: Lesson = {
  id: 'stale-reads',
  title: 'Stale reads',
  source: '§8',
  scenario: scenario(1, {
    windows: [
      faultWindow(500, untilHealedMs, { kind: 'drift', server: 0, percent: -50 }),
      faultWindow(500, untilHealedMs, { kind: 'isolate', server: 0 }),
    ],
    load: [
      { at: 400, client: 0, command: 1 },
      { at: 860, client: 0, command: 10, server: 2 },
      { at: 920, client: 1, server: 0 },
      { at: 1_300, client: 1, server: 2 },
    ],
  }),
  steps: [
    {
      until: ['Fault', 'S1 isolated'],
      plusMs: 20,
      focus: 0,
      title: 'The sum is 1 when the leader is cut off.',
      say: 'Its clock is slow, too, so it takes a while to notice.',
    },
    {
      until: ['alice', 'add 10 → 11'],
      focus: 2,
      title: 'Two servers think that they lead.',
      say: 'S3 has won term 3, and has acknowledged a write. The sum is 11, but S1 still has 1.',
    },
    {
      until: ['S1', 'receives a read'],
      focus: 0,
      title: 'bob reads from S1. What does he get?',
      ask: { choices: ['1', '11', 'No value'], answer: 2 },
      say: 'Before a leader serves a read, a majority must confirm that it still leads.',
    },
    {
      until: ['bob', 'read: rejected'],
      focus: 0,
      title: 'No majority responds.',
      say: 'S1 steps down, and rejects the read.',
    },
    {
      until: ['bob', 'read → 11'],
      focus: 2,
      title: 'bob tries S3, and gets 11.',
      say: 'That cost one round of heartbeats, and no log entry.',
    },
    {
      until: ['bob', 'read → 1.'],
      focus: 0,
      bug: 'B36',
      title: 'The same run, with a leader that skips the check.',
      say: 'bob reads 1 after alice was told 11. No order explains that: it is not linearizable.',
    },
  ],
};

export const lessons: readonly Lesson[] = [
  election,
  splitVote,
  replication,
  figureEight,
  staleReads,
];
