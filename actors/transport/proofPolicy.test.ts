import { expect, it, vi } from 'vitest';
import { ProofPolicy, type ProofPolicyOptions } from './proofPolicy.js';

function create(options: Partial<ProofPolicyOptions> = {}) {
  const onChange = vi.fn();
  const knownServers = { servers: ['a', 'b', 'c'], isJoining: false };
  const defaults = { serverId: 'a', hasSecret: true, knownServers, onChange };
  return { policy: new ProofPolicy({ ...defaults, ...options }), onChange };
}

it('demands the proof once every member has given it at level 10, and then for ever', () => {
  const { policy, onChange } = create();
  policy.recordPeer('b', true, 10);
  policy.recordPeer('c', true, 9);
  policy.recordPeer('b', false, 10);
  policy.recordPeer('c', true, 10);
  expect(policy.admits(false)).toBe(true);
  policy.recordPeer('b', true, 10);
  policy.recordPeer('c', true, 9);
  expect([policy.admits(false), policy.admits(true)]).toEqual([false, true]);
  expect(onChange.mock.calls).toEqual([[true]]);
});

const held = { featureLevel: () => 9 };

it.each<[Partial<ProofPolicyOptions>, boolean, boolean[]]>([
  [{ isNew: true }, false, [true]],
  [{ isNew: true, ...held }, true, []],
  [{ isNew: true, hasSecret: false }, true, []],
  [{ demandsProof: true, ...held }, false, []],
  [{ demandsProof: true, hasSecret: false }, true, [false]],
  [{ knownServers: { servers: ['a'], isJoining: false } }, false, [true]],
  [{ knownServers: { servers: [], isJoining: true } }, true, []],
])('with %o, admits a peer without proof: %s', (options, isAdmitted, changes) => {
  const { policy, onChange } = create(options);
  expect(policy.admits(false)).toBe(isAdmitted);
  expect(onChange.mock.calls.flat()).toEqual(changes);
});
