import { describe, expect, it } from 'vitest';
import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import type { Applied } from '../../../../actors/serverActor.js';
import { type EntryKind, proposal } from '../../../../machines/state/entry.js';
import type { NetworkFault, OutgoingMessage } from '../../../../sim/network/activeFaults.js';
import {
  reorderingNetwork,
  unreliableNetwork,
} from '../../../protocols/labScenarios/lab/labNetwork.js';
import { AppliedCommands } from './labCluster.js';

function applied(index: number, command: unknown, value: unknown, kind: EntryKind = 'command') {
  const entry = { ...proposal(kind, jsonCodec.encode(command)), index, term: 1, stampMs: 0 };
  return { entry, outcome: { type: 'done', index, value } } satisfies Applied;
}

function started(index: number) {
  return { after: { context: { snapshot: { base: { index } } } } } as never;
}

describe('the applied commands of a lab', () => {
  it('have lab indexes, which count only commands', () => {
    const reported: unknown[] = [];
    const commands = new AppliedCommands(true, (...args) => reported.push(args));
    commands.started('s1', started(0));
    expect(commands.applied('s1', applied(1, undefined, undefined, 'noOp'))).toBeUndefined();
    expect(commands.applied('s1', applied(2, 'a', 1))).toBeUndefined();
    expect(commands.applied('s1', applied(3, 'b', 2))).toBeUndefined();
    expect(reported).toEqual([
      ['s1', 1],
      ['s1', 2],
    ]);
    expect([commands.serversAt(2), commands.commandAt(2), commands.commandCountAt(2)]).toEqual([
      1,
      'b',
      1,
    ]);
  });

  it('must be the same on all servers, in order and without gaps', () => {
    const commands = new AppliedCommands(false, () => {});
    for (const server of ['s1', 's2', 's3']) commands.started(server, started(0));
    expect(commands.applied('s1', applied(1, 'a', null))).toBeUndefined();
    expect(commands.applied('s2', applied(1, 'b', null))).toMatch(/applied a different entry/u);
    expect(commands.applied('s3', applied(2, 'a', null))).toMatch(/entry 2 after entry 0/u);
    expect(commands.applied('s1', applied(1, 'a', null))).toMatch(/entry 1 after entry 1/u);
  });

  it('may start after a snapshot only of entries that some server applied', () => {
    const commands = new AppliedCommands(true, () => {});
    commands.started('s1', started(0));
    commands.applied('s1', applied(1, 'a', 1));
    commands.applied('s1', applied(2, 'b', 2));
    expect(commands.started('s2', started(1))).toBeUndefined();
    expect(commands.serversAt(1)).toBe(2);
    expect(commands.applied('s2', applied(2, 'b', 2))).toBeUndefined();
    expect(commands.started('s3', started(3))).toMatch(/which no server has applied/u);
  });

  it('reveal a state machine that did not apply each command exactly once', () => {
    const commands = new AppliedCommands(true, () => {});
    commands.started('s1', started(0));
    expect(commands.applied('s1', applied(1, 'a', 2))).toMatch(/has had 2 commands, not 1/u);
  });
});

/** Applies a fault to `count` messages of one type, and returns them. */
function applyFault(fault: NetworkFault, type: string, count: number): OutgoingMessage[] {
  return Array.from({ length: count }, (_, number) => {
    const message = { from: 0, to: 1, link: 1, number, type, isLost: false, extraMs: 0 };
    fault.touches!(message as unknown as OutgoingMessage);
    return message as unknown as OutgoingMessage;
  });
}

describe('the unreliable network of the labs', () => {
  const requests = applyFault(unreliableNetwork(1), 'AppendEntriesRequest', 20_000);
  const responses = applyFault(unreliableNetwork(1), 'AppendEntriesResponse', 20_000);

  it('drops a tenth of the requests and of the responses', () => {
    for (const messages of [requests, responses]) {
      const lost = messages.filter(({ isLost }) => isLost).length;
      expect(lost / messages.length).toBeCloseTo(0.1, 1);
    }
  });

  it('delays requests by 0 to 26 ms, and responses not at all', () => {
    const delays = new Set(requests.map(({ extraMs }) => extraMs));
    expect([...delays].sort((a, b) => a - b)).toEqual(Array.from({ length: 27 }, (_, ms) => ms));
    expect(responses.every(({ extraMs }) => extraMs === 0)).toBe(true);
  });
});

describe('the reordering of the labs', () => {
  it('delays two in three responses by 200 to 2,199 ms, mostly by less than 1,200', () => {
    const responses = applyFault(reorderingNetwork(1), 'RequestVoteResponse', 20_000);
    const delays = responses.map(({ extraMs }) => extraMs).filter((ms) => ms > 0);
    expect(delays.length / responses.length).toBeCloseTo(2 / 3, 1);
    expect(Math.min(...delays)).toBe(200);
    expect(Math.max(...delays)).toBeLessThanOrEqual(2_199);
    const short = delays.filter((ms) => ms < 1_200).length;
    expect(short / delays.length).toBeGreaterThan(0.8);
  });

  it('does not affect requests', () => {
    const requests = applyFault(reorderingNetwork(1), 'RequestVoteRequest', 100);
    expect(requests.every(({ extraMs }) => extraMs === 0)).toBe(true);
  });
});
