import { describe, expect, it } from 'vitest';
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import type { Applied } from '../../../actors/serverActor.js';
import { type EntryKind, proposal } from '../../../machines/entry.js';
import { AppliedCommands } from './appliedCommands.js';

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
    expect([commands.serversAt(2), commands.commandAt(2), commands.countAt(2)]).toEqual([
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
