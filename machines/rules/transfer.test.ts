/**
 * Leadership transfer from the leader's side: it lets the target catch up, then sends TimeoutNow
 * (thesis §3.10).
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { appended, logOfTerms, members, requestVote } from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

/** Returns the recipients of TimeoutNow in the last step. */
const timeoutNowTargets = (s1: ServerHarness) => s1.sent('TimeoutNowRequest').map(({ to }) => to);

const acknowledge = (s1: ServerHarness, from: string, match: number) =>
  s1.receives(appended({ from, term: s1.context.currentTerm, match }));

const heartbeatAt = (s1: ServerHarness, ms: number) => {
  s1.nowMs = ms;
  return s1.firesHeartbeat();
};

const choosingTarget: Cases = {
  'an up-to-date target gets TimeoutNow immediately': (start) => {
    const s1 = start().asServing().requestsTransfer('S3');
    expect(s1.value).toEqual({ leader: 'transferring' });
    expect(s1.sends).toEqual([
      {
        type: 'send',
        to: 'S3',
        message: { type: 'TimeoutNowRequest', from: 'S1', atMs: 0, term: 2 },
        awaits: s1.context.voteNumber,
      },
    ]);
    expect(s1.context.leadership!.transfer).toEqual({ to: 'S3', sinceMs: 0, isTold: true });
  },

  'a lagging target gets TimeoutNow once it has caught up': (start) => {
    const s1 = start().asServing().receivesCommands(1).receivesCommands(1);
    expect(timeoutNowTargets(s1.requestsTransfer('S3'))).toEqual([]);
    expect(timeoutNowTargets(acknowledge(s1, 'S2', 4))).toEqual([]);
    expect(timeoutNowTargets(acknowledge(s1, 'S3', 3))).toEqual([]);
    expect(timeoutNowTargets(acknowledge(s1, 'S3', 4))).toEqual(['S3']);
    expect(timeoutNowTargets(acknowledge(s1, 'S3', 4))).toEqual([]);
  },

  'proposals are dropped during a transfer': (start) => {
    const s1 = start().asServing().receivesCommands(1).requestsTransfer('S3').saves();
    const { log } = s1.context;
    expect(s1.receivesCommands(1, 2).effects).toEqual([]);
    expect(s1.context.log).toBe(log);
    expect(timeoutNowTargets(acknowledge(s1, 'S3', 3))).toEqual(['S3']);
    expect(s1.receivesCommands(1).context.log).toBe(log);
    s1.nowMs = 399;
    acknowledge(s1, 'S2', 3);
    expect(heartbeatAt(s1, 400).value).toEqual({ leader: 'serving' });
    expect(s1.receivesCommands(1).context.log.lastIndex).toBe(4);
  },

  'the default target is the most up-to-date follower': (start) => {
    const s1 = start({ voters: ['S1', 'S2', 'S3', 'S4'] }).asServing();
    s1.receivesCommands(1).receivesCommands(1).saves();
    acknowledge(s1, 'S2', 3);
    acknowledge(s1, 'S3', 4);
    expect(timeoutNowTargets(s1.requestsTransfer())).toEqual(['S3']);
  },

  'the default target must have responded within the minimum election timeout': (start) => {
    const s1 = start().asServing().receivesCommands(1).saves();
    s1.nowMs = 100;
    acknowledge(s1, 'S3', 3);
    s1.nowMs = 200;
    acknowledge(s1, 'S2', 2);
    s1.nowMs = 299;
    expect(timeoutNowTargets(s1.requestsTransfer())).toEqual(['S3']);

    const later = start().asServing().receivesCommands(1).saves();
    later.nowMs = 100;
    acknowledge(later, 'S3', 3);
    later.nowMs = 200;
    acknowledge(later, 'S2', 2);
    later.nowMs = 300;
    expect(timeoutNowTargets(later.requestsTransfer())).toEqual([]);
    expect(later.context.leadership!.transfer).toMatchObject({ to: 'S2', isTold: false });
  },

  'no transfer starts without a requested or responsive target': (start) => {
    const s1 = start().asServing();
    s1.nowMs = 200;
    s1.requestsTransfer();
    expect(s1.value).toEqual({ leader: 'serving' });
    expect(s1.effects).toEqual([]);
    expect(s1.context.leadership!.transfer).toBeUndefined();
  },

  'a requested target is used even if it is unresponsive': (start) => {
    const s1 = start().asServing();
    s1.nowMs = 300;
    expect(timeoutNowTargets(s1.requestsTransfer('S3'))).toEqual(['S3']);
  },

  'a responsive learner is never the default target (thesis §4.2.1)': (start) => {
    const s1 = start({ learners: ['L1'] }).asServing();
    s1.nowMs = 300;
    acknowledge(s1, 'L1', 2);
    expect(s1.requestsTransfer().value).toEqual({ leader: 'serving' });
  },

  'the target must be another voter (thesis §4.2.1)': (start) => {
    const s1 = start({ learners: ['L1'] }).asServing();
    for (const to of ['L1', 'S1', 'S9']) {
      const { context } = s1.requestsTransfer(to);
      expect(s1.value).toEqual({ leader: 'serving' });
      expect(s1.effects).toEqual([]);
      expect(context.leadership!.transfer).toBeUndefined();
    }
    const alone = start({ voters: ['S1'], learners: ['L1'] }).asServing();
    acknowledge(alone, 'L1', 2);
    expect(alone.requestsTransfer().value).toEqual({ leader: 'serving' });
  },

  'the target may be in either half of a joint configuration (§6)': (start) => {
    const initialMembers = members(['S1', 'S2']);
    const joint = { to: members(['S1', 'S4']), outgoing: initialMembers };
    for (const to of ['S2', 'S4']) {
      const s1 = start({ entries: logOfTerms([1, 1], initialMembers, joint) }).asServing();
      expect(timeoutNowTargets(s1.requestsTransfer(to))).toEqual([to]);
    }
  },

  'only a serving leader starts a transfer, one at a time': (start) => {
    const s1 = start().asServing().requestsTransfer('S3').requestsTransfer('S2');
    expect(s1.effects).toEqual([]);
    expect(s1.context.leadership!.transfer).toMatchObject({ to: 'S3' });
    const fresh = start().asLeader().requestsTransfer('S2');
    expect(fresh.value).toEqual({ leader: 'establishing' });
    expect(fresh.effects).toEqual([]);
  },

  'only a leader starts a transfer': (start) => {
    for (const s1 of [start(), start().asPreCandidate(), start().asCandidate()]) {
      const { value, context } = s1;
      s1.requestsTransfer('S2');
      expect(s1.effects).toEqual([]);
      expect(s1.value).toEqual(value);
      expect(s1.context).toEqual(context);
    }
  },
};

const duringTransfer: Cases = {
  'TimeoutNow is resent with each heartbeat': (start) => {
    const s1 = start().asServing().requestsTransfer('S3');
    expect(timeoutNowTargets(s1.firesHeartbeat())).toEqual(['S3']);
    expect(timeoutNowTargets(s1.firesHeartbeat())).toEqual(['S3']);
    const waiting = start().asServing().receivesCommands(1).requestsTransfer('S3');
    expect(timeoutNowTargets(waiting.firesHeartbeat())).toEqual([]);
  },

  'heartbeats, commits and reads continue during a transfer': (start) => {
    const s1 = start().asServing().receivesCommands(1).requestsTransfer('S3').saves();
    acknowledge(s1, 'S2', 3);
    expect(s1.context.commitIndex).toBe(3);
    expect(s1.firesHeartbeat().sent('AppendEntriesRequest')).toHaveLength(2);
    expect(s1.receivesRead(1).sent('AppendEntriesRequest')).toHaveLength(2);
  },

  'a transfer is aborted after an election timeout': (start) => {
    const s1 = start().asServing();
    s1.nowMs = 100;
    s1.requestsTransfer('S3');
    s1.nowMs = 499;
    acknowledge(s1, 'S2', 2);
    expect(heartbeatAt(s1, 499).value).toEqual({ leader: 'transferring' });
    heartbeatAt(s1, 500);
    expect(s1.value).toEqual({ leader: 'serving' });
    expect(s1.context.leadership!.transfer).toBeUndefined();
    expect(timeoutNowTargets(s1)).toEqual([]);
    expect(s1.sent('AppendEntriesRequest').map(({ to }) => to)).toEqual(['S2', 'S3']);
    expect(s1.timers).toEqual([{ type: 'setTimer', timer: 'heartbeat', minMs: 50, maxMs: 50 }]);
  },

  'a new transfer can start after an aborted one': (start) => {
    const s1 = start().asServing().requestsTransfer('S3');
    s1.nowMs = 399;
    acknowledge(s1, 'S2', 2);
    heartbeatAt(s1, 400);
    expect(timeoutNowTargets(s1.requestsTransfer('S2'))).toEqual(['S2']);
    expect(s1.context.leadership!.transfer).toEqual({ to: 'S2', sinceMs: 400, isTold: true });
  },

  'losing leadership ends the transfer': (start) => {
    const s1 = start().asServing().requestsTransfer('S3');
    s1.receives(requestVote({ from: 'S3', term: 3, isTransfer: true }));
    expect(s1.role).toBe('follower');
    expect(s1.context.votedFor).toBe('S3');
    expect(s1.context.leadership).toBeUndefined();
    s1.asServing();
    expect(s1.value).toEqual({ leader: 'serving' });
    expect(s1.context.leadership!.transfer).toBeUndefined();
    expect(timeoutNowTargets(s1.firesHeartbeat())).toEqual([]);
  },
};

export const transfers: Cases = { ...choosingTarget, ...duringTransfer };

runCases(import.meta.filename, 'Leadership transfer (thesis §3.10)', transfers);
