import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../properties/testSupport/manualClock.js';
import { planErrors } from '../planErrors.js';
import { PeerMonitor, recoveryObstacle } from './peerMonitor.js';

const plan = { number: 1, groups: { a: [], b: [] }, ranges: [], planner: 'a' };
const healthy = { owned: [], open: [], plan, identity: {} };
const recovering = (id: string) => ({ ...healthy, recovery: { id } });

it.each([
  ['first', [{ order: 'settle', id: 'first' }]],
  ['second', []],
])('a round of the first recovery that finds the %s one sends %j', (id, commands) => {
  const [clock, control] = [new ManualClock(), vi.fn()];
  const status = (name: string, done: (status: object) => void) =>
    done(name === 'b' ? recovering(id) : healthy);
  const options = {
    group: 'b',
    clock,
    status: () => recovering('first'),
    peers: { status, control },
  };
  const monitor = new PeerMonitor(options as never);
  clock.advance(1);
  monitor.stop();
  expect(control.mock.calls.map(([, command]) => command)).toEqual(commands);
});

it.each([
  ['blocks a recovery if it is the planner', 'a', [], true],
  ['blocks a recovery if it moves shards to the recovered group', 'c', [{ to: 'b' }], true],
  ['does not block a recovery otherwise', 'c', [{ to: 'a' }], false],
])('a group without an identity %s', (_, name, open, isBlocked) => {
  const statuses = new Map(Object.entries({ a: healthy, b: recovering('x'), [name]: { open } }));
  expect(recoveryObstacle(plan, statuses as never)).toBe(
    isBlocked ? planErrors.needsUpgrade(name) : undefined,
  );
});
