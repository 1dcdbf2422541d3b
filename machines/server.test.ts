/** Checks the structure of the server chart and of the single-role charts. */
import { describe, expect, it } from 'vitest';
import { start } from '../testSupport/charts/cases.js';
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

  it('report the role in any of its substates', () => {
    expect(start().role).toBe('follower');
    expect(start().asPreCandidate().role).toBe('preCandidate');
    expect(start().asCandidate().role).toBe('candidate');
    expect(start().asLeader().role).toBe('leader');
    expect(start().asServing().role).toBe('leader');
  });
});
