/**
 * Membership changes on the leader: when a change may start, and what each phase waits for (§6;
 * learners, thesis §4.2.1; removing the leader, thesis §4.2.2).
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { appended, configurationEntry, members } from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { changeState } from '../state/membershipChange.js';

const acknowledge = (s1: ServerHarness, from: string, match = s1.context.log.lastIndex) =>
  s1.receives(appended({ from, term: s1.context.currentTerm, match }));

/** Formats the latest configuration as its phase and the voters of each half. */
const describeConfiguration = ({ context: { configuration: config } }: ServerHarness) =>
  [changeState(config), ...config.voters.map((half) => half.join(' '))].join(': ');

const heartbeatAt = (s1: ServerHarness, ms: number) => {
  s1.nowMs = ms;
  return s1.firesHeartbeat();
};

const phases: Cases = {
  'new servers start as non-voting learners (thesis §4.2.1)': (start) => {
    const s1 = start().asServing().requestsMembers(['S1', 'S2', 'S4']);
    expect(describeConfiguration(s1)).toBe('learning: S1 S2 S3');
    expect(s1.others).toEqual(['S2', 'S3', 'S4']);
    expect(s1.sent('AppendEntriesRequest').map(({ to }) => to)).toContain('S4');
    const { wanted, level, founding, members: listed } = s1.context.configuration;
    expect({ wanted, level, founding }).toEqual({
      wanted: ['S1', 'S2', 'S4'],
      level: 3,
      founding: 'f',
    });
    expect(listed.map(({ address }) => address)).toEqual(['s1', 's2', 's3', 's4']);
  },

  'the joint phase starts once the learning entry commits and the learners catch up': (start) => {
    const s1 = start().asServing().requestsMembers(['S1', 'S2', 'S4']).saves();
    acknowledge(s1, 'S4');
    expect(describeConfiguration(s1.firesHeartbeat())).toBe('learning: S1 S2 S3');
    acknowledge(s1, 'S2');
    expect(s1.context.commitIndex).toBe(s1.context.configuration.index);
    const slow = start().asServing().requestsMembers(['S1', 'S2', 'S4']).saves();
    acknowledge(slow, 'S2');
    expect(describeConfiguration(slow.firesHeartbeat())).toBe('learning: S1 S2 S3');
    acknowledge(slow, 'S4');
    expect(describeConfiguration(slow.firesHeartbeat())).toBe('joint: S1 S2 S4: S1 S2 S3');
    expect(describeConfiguration(s1.firesHeartbeat())).toBe('joint: S1 S2 S4: S1 S2 S3');
  },

  'a learner has caught up when its missing entries fit in one message': (start) => {
    const settings = { entriesPerMessageMax: 2 };
    const s1 = start({ settings }).asServing().requestsMembers(['S1', 'S2', 'S3', 'S4']);
    s1.receivesCommands(1, 1, 1).isReplicated(['S2', 'S3']);
    const { lastIndex } = s1.context.log;
    acknowledge(s1, 'S4', lastIndex - 3);
    expect(describeConfiguration(s1.firesHeartbeat())).toBe('learning: S1 S2 S3');
    acknowledge(s1, 'S4', lastIndex - 2);
    expect(describeConfiguration(s1.firesHeartbeat())).toBe('joint: S1 S2 S3 S4: S1 S2 S3');
  },

  'the joint phase waits until a majority of the new voters responds': (start) => {
    const wanted = ['S1', 'S4', 'S5'];
    const s1 = start().asServing().requestsMembers(wanted).isReplicated();
    s1.nowMs = 400;
    acknowledge(s1, 'S2');
    expect(describeConfiguration(s1.firesHeartbeat())).toBe('learning: S1 S2 S3');
    acknowledge(s1, 'S5');
    expect(describeConfiguration(s1.firesHeartbeat())).toBe('joint: S1 S4 S5: S1 S2 S3');
  },

  'a removal goes through a joint configuration (§6)': (start) => {
    const s1 = start().asServing().requestsMembers(['S1', 'S2']);
    expect(describeConfiguration(s1)).toBe('joint: S1 S2: S1 S2 S3');
    expect(describeConfiguration(s1.firesHeartbeat())).toBe('joint: S1 S2: S1 S2 S3');
    s1.isReplicated().firesHeartbeat();
    expect(describeConfiguration(s1)).toBe('settled: S1 S2');
    expect(s1.context.configuration).toMatchObject({ wanted: [], retired: ['S3'], outgoing: [] });
    expect(s1.sent('AppendEntriesRequest').map(({ to }) => to)).not.toContain('S3');
  },

  'each phase is appended on a heartbeat, and heartbeats continue': (start) => {
    const s1 = start().asServing().requestsMembers(['S1', 'S2']).isReplicated().firesHeartbeat();
    expect(s1.writes).toHaveLength(1);
    expect(s1.timers).toEqual([{ type: 'setTimer', timer: 'heartbeat', minMs: 50, maxMs: 50 }]);
    expect(s1.isReplicated().firesHeartbeat().writes).toEqual([]);
  },

  'an address change takes a single entry': (start) => {
    const s1 = start().asServing().requestsMembers(['S1', 'S2', 'S3']);
    expect(describeConfiguration(s1)).toBe('settled: S1 S2 S3');
    const [first] = s1.context.configuration.members;
    expect(first).toMatchObject({ id: 'S1', address: 's1' });
    expect(s1.isReplicated().firesHeartbeat().writes).toEqual([]);
  },

  'a new leader finishes its predecessor’s change': (start) => {
    const joint = configurationEntry(2, 1, members(['S1', 'S2']), members(['S1', 'S2', 'S3']));
    const entries = [configurationEntry(1, 1, members(['S1', 'S2', 'S3'])), joint];
    const s1 = start({ entries }).asServing();
    expect(describeConfiguration(s1)).toBe('joint: S1 S2: S1 S2 S3');
    expect(describeConfiguration(s1.firesHeartbeat())).toBe('settled: S1 S2');
  },

  'a removed leader transfers leadership once its removal commits (thesis §4.2.2)': (start) => {
    const s1 = start().asServing().requestsMembers(['S2', 'S3']).isReplicated().firesHeartbeat();
    expect(describeConfiguration(s1)).toBe('settled: S2 S3');
    expect(s1.firesHeartbeat().value).toEqual({ leader: 'serving' });
    s1.isReplicated(['S2']);
    expect(s1.context.commitIndex).toBeLessThan(s1.context.log.lastIndex);
    s1.isReplicated(['S3']);
    expect(s1.context.commitIndex).toBe(s1.context.log.lastIndex);
    expect(s1.firesHeartbeat().value).toEqual({ leader: 'transferring' });
    expect(s1.sent('TimeoutNowRequest')).toHaveLength(1);
  },

  'a removed leader campaigns again while its removal is uncommitted (thesis §4.2.2)': (start) => {
    const removed = () =>
      start().asServing().requestsMembers(['S2', 'S3']).isReplicated().firesHeartbeat();
    const depose = (s1: ServerHarness) =>
      s1.receives(appended({ from: 'S2', term: s1.context.currentTerm + 1, match: 0 })).timesOut();
    expect(depose(removed()).role).toBe('preCandidate');
    expect(depose(removed().isReplicated()).role).toBe('follower');
  },

  'a leader that becomes the only voter confirms its pending reads': (start) => {
    const s1 = start({ voters: ['S1', 'S2'] })
      .asServing()
      .requestsMembers(['S1'])
      .isReplicated();
    s1.receivesRead(7).firesHeartbeat();
    expect(describeConfiguration(s1)).toBe('settled: S1');
    expect(s1.saves().effects).toContainEqual(expect.objectContaining({ batch: 7 }));
  },
};

const rejections: Cases = {
  'rejects a change before the term’s no-op is committed': (start) => {
    const s1 = start().asLeader().requestsMembers(['S1', 'S2']);
    expect(s1.effects).toEqual([]);
    expect(describeConfiguration(s1)).toBe('settled: S1 S2 S3');
  },

  'rejects a change during a leadership transfer': (start) => {
    const s1 = start().asServing().requestsTransfer('S3').requestsMembers(['S1', 'S2']);
    expect(s1.effects).toEqual([]);
  },

  'rejects a change while another is in progress or uncommitted': (start) => {
    const s1 = start().asServing().requestsMembers(['S1', 'S2']);
    for (const wanted of [['S1'], ['S1', 'S2', 'S3']]) {
      expect(s1.requestsMembers(wanted).effects).toEqual([]);
    }
    s1.isReplicated().firesHeartbeat();
    expect(s1.requestsMembers(['S1']).effects).toEqual([]);
    expect(describeConfiguration(s1.isReplicated().requestsMembers(['S1']))).toBe(
      'joint: S1: S1 S2',
    );
  },

  'cancels a change in the learning phase, and retires its learners': (start) => {
    const s1 = start().asServing().requestsMembers(['S1', 'S2', 'S3', 'S4']);
    expect(s1.requestsMembers(['S1', 'S2', 'S3']).effects).toEqual([]);
    s1.isReplicated(['S2']);
    expect(s1.requestsMembers(['S1', 'S2', 'S3', 'S5']).effects).toEqual([]);
    expect(s1.requestsMembers(['S1', 'S2']).effects).toEqual([]);
    expect(describeConfiguration(s1.requestsMembers(['S1', 'S2', 'S3']))).toBe('settled: S1 S2 S3');
    expect(s1.context.configuration).toMatchObject({ wanted: [], retired: ['S4'] });
  },

  'rejects a change with no voters, a retired id or a stale ifIndex': (start) => {
    const s1 = start()
      .asServing()
      .requestsMembers(['S1', 'S2'])
      .isReplicated()
      .firesHeartbeat()
      .isReplicated();
    const { index } = s1.context.configuration;
    expect(s1.requestsMembers([]).effects).toEqual([]);
    expect(s1.requestsMembers(['S1', 'S2', 'S3']).effects).toEqual([]);
    expect(s1.requestsMembers(['S1'], index - 1).effects).toEqual([]);
    expect(describeConfiguration(s1.requestsMembers(['S1'], index))).toBe('joint: S1: S1 S2');
  },

  'rejects a change if a majority of the new voters is unreachable': (start) => {
    const s1 = start({ voters: ['S1', 'S2', 'S3', 'S4', 'S5'] }).asServing();
    s1.nowMs = 399;
    acknowledge(s1, 'S2');
    acknowledge(s1, 'S3');
    heartbeatAt(s1, 400);
    expect(s1.requestsMembers(['S1', 'S4', 'S5']).effects).toEqual([]);
    expect(describeConfiguration(s1.requestsMembers(['S1', 'S2', 'S5']))).toContain(
      'joint: S1 S2 S5',
    );
  },

  'only a leader starts a change': (start) => {
    for (const s1 of [start(), start().asPreCandidate(), start().asCandidate()]) {
      expect(s1.requestsMembers(['S1', 'S2']).effects).toEqual([]);
      expect(describeConfiguration(s1)).toBe('settled: S1 S2 S3');
    }
  },
};

export const changes: Cases = { ...phases, ...rejections };

runCases(import.meta.filename, 'Membership changes (§6)', changes);
