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
    lead: (level: number) =>
      machine.lead!({ term: 1, clock: new ManualClock(), level: () => level, propose() {} }),
    apply: (bytes: Uint8Array) => store.apply(bytes, { index: 1, term: 1, at: 0, random: () => 0 }),
    watch: () => formatReply(machine.query!(encodeCommand(operation.versions, 0, key))),
  };
}

describe('the first WATCH of a missing key', () => {
  it('waits for one entry that older servers refuse, which is proposed again if it is lost', () => {
    const { lead, watch, proposed, apply } = server();
    lead(4);
    expect([watch(), watch()]).toEqual(Array(2).fill(expect.stringMatching(/^-TRYAGAIN/)));
    expect(proposed.map(({ entry }) => entry.kind)).toEqual(['level4Command']);
    proposed.pop()!.onSettled();
    watch();
    apply(proposed[0]!.entry.bytes);
    expect(watch()).toMatch(/^\[:[1-9]/);
  });

  it('writes nothing while a server is older', () => {
    const { lead, watch, proposed } = server();
    lead(3);
    expect([watch(), proposed]).toEqual(['[:0]', []]);
  });

  it('starts the record although a server has not connected', () => {
    const { lead, watch, proposed } = server();
    lead(0);
    expect([watch(), proposed.length]).toEqual([expect.stringMatching(/^-TRYAGAIN/), 1]);
  });

  it('is left to the leader', () => {
    const { lead, watch, proposed } = server();
    lead(4)();
    expect([watch(), proposed]).toEqual([expect.stringMatching(/^-TRYAGAIN/), []]);
  });
});

it('writes nothing for a WATCH of an existing key', () => {
  const { lead, watch, proposed, apply, key } = server();
  lead(4);
  apply(encodeCommand(operation.set, 0, key, key));
  expect([watch(), proposed]).toEqual(['[:1]', []]);
});
