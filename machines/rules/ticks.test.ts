/** The `tick` entries with which a leader fires the timers of an idle state machine. */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

const tickDue = { type: 'tickDue', atMs: 0 } as const;
const proposes = ({ effects }: ServerHarness) => effects.some(({ type }) => type === 'proposeTick');

export const ticks: Cases = {
  'only a leader proposes a tick that is due': (start) => {
    const servers = [start(), start().asLeader(), start().asServing()];
    expect(servers.map((s1) => proposes(s1.step(tickDue)))).toEqual([false, true, true]);
  },

  'a tick waits for a transfer to fail, and is then proposed once': (start) => {
    const s1 = start().asServing().requestsTransfer('S2');
    expect(proposes(s1.step(tickDue))).toBe(false);
    s1.nowMs = 400;
    expect(s1.isReplicated().firesHeartbeat().value).toEqual({ leader: 'serving' });
    expect(proposes(s1.firesHeartbeat())).toBe(true);
    expect(s1.sent('AppendEntriesRequest')).toHaveLength(2);
    expect(proposes(s1.firesHeartbeat())).toBe(false);
  },

  'a tick waits until a full disk has space': (start) => {
    const s1 = start({ voters: ['S1'] }).asServing();
    expect(proposes(s1.diskIs('full').step(tickDue))).toBe(false);
    expect(proposes(s1.firesHeartbeat())).toBe(false);
    expect(proposes(s1.diskIs('ok').firesHeartbeat())).toBe(true);
  },
};

runCases(import.meta.filename, 'Ticks', ticks);
