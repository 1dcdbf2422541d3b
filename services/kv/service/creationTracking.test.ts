import { describe, expect, it } from 'vitest';
import type { ProposedEntry } from '../../../machines/state/entry.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { groupStateMachine } from '../../platform/host/group/groupStateMachine.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { operation } from '../store/kvCommand.js';
import { kvStateMachine } from '../store/kvStore.js';
import { formatReply } from '../testSupport/formatReply.fixture.js';
import { creationTrackingHooks } from './creationTracking.js';

function server() {
  const store = kvStateMachine();
  const proposed: { entry: ProposedEntry; onSettled: () => void }[] = [];
  const hooks = creationTrackingHooks({
    group: 'main',
    store,
    propose: (entry, onSettled) => proposed.push({ entry, onSettled }) > 0,
  });
  const machine = groupStateMachine(store, [hooks]);
  const key = latin1Bytes('a');
  return {
    proposed,
    key,
    lead: () => machine.lead!({ term: 1, clock: new ManualClock(), propose() {} }),
    apply: (bytes: Uint8Array) => store.apply(bytes, { index: 1, term: 1, at: 0, random: () => 0 }),
    watch: () => formatReply(machine.query!(encodeCommand(operation.versions, 0, key))),
  };
}

describe('the first WATCH of a missing key', () => {
  it('waits for one entry, which is proposed again if it is lost', () => {
    const { lead, watch, proposed, apply } = server();
    lead();
    expect([watch(), watch()]).toEqual(Array(2).fill(expect.stringMatching(/^-TRYAGAIN/)));
    expect(proposed.map(({ entry }) => entry.kind)).toEqual(['command']);
    proposed.pop()!.onSettled();
    watch();
    apply(proposed[0]!.entry.bytes);
    expect(watch()).toMatch(/^\[:[1-9]/);
  });

  it('is left to the leader', () => {
    const { lead, watch, proposed } = server();
    lead()();
    expect([watch(), proposed]).toEqual([expect.stringMatching(/^-TRYAGAIN/), []]);
  });
});

it('writes nothing for a WATCH of an existing key', () => {
  const { lead, watch, proposed, apply, key } = server();
  lead();
  apply(encodeCommand(operation.set, 0, key, key));
  expect([watch(), proposed]).toEqual(['[:1]', []]);
});
