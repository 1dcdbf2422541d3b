/** Checks the structure of the server chart and of the single-role charts. */
import { describe, expect, it } from 'vitest';
import { start } from '../properties/support/cases.js';
import { progressMachine } from './progress.js';
import { raft } from './raft.js';
import { type Role, roleMachine, server } from './server.js';

const roles: readonly Role[] = ['follower', 'preCandidate', 'candidate', 'leader'];

describe('the charts', () => {
  it('have the four roles as states, starting with follower (Figure 4)', () => {
    expect(Object.keys(server.states)).toEqual(roles);
    expect(server.config.initial).toBe('follower');
  });

  it('exist for each single role, with the other roles as final states', () => {
    for (const role of roles) {
      const machine = roleMachine(role);
      expect(machine.config.initial).toBe(role);
      for (const other of roles) {
        expect(machine.states[other]!.type === 'final').toBe(other !== role);
      }
    }
  });

  it('include a chart of a follower’s progress', () => {
    expect(Object.keys(progressMachine.states)).toEqual(['probing', 'replicating', 'snapshotting']);
  });

  it('fail to build if a transition has an unknown target', () => {
    const follower = { on: { 'timer.election': 'nowhere' } };
    const chart = { initial: 'follower', states: { follower } } as never;
    expect(() => raft.createMachine(chart)).toThrow('nowhere');
  });

  it('report the role in any of its substates', () => {
    expect(start().role).toBe('follower');
    expect(start().asPreCandidate().role).toBe('preCandidate');
    expect(start().asCandidate().role).toBe('candidate');
    expect(start().asLeader().role).toBe('leader');
    expect(start().asServing().role).toBe('leader');
  });
});
