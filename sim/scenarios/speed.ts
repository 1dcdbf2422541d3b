/** Sequential appends (row K18), which must not wait for heartbeats. */
import { limitedLog } from './clerkRounds.js';
import { Clerks } from './clerks.js';
import { kvMachine } from './lab/kvMachine.js';
import type { Lab } from './lab/lab.js';
import { assertThat } from './lab/scenarioFailed.js';
import { appendTokens, checkTokens } from './lab/tokens.js';
import type { Scenario } from './scenario.js';

const speedSettings = { servers: 3, stateMachine: kvMachine } as const;

/** A thousand sequential appends complete within 33.3 s. */
export const speed: Scenario = { ...speedSettings, row: 'K18', name: 'Speed', run: runSpeedTest };

/** Like `speed`, with a limited log. */
export const speedWithSnapshots: Scenario = {
  ...speedSettings,
  ...limitedLog,
  row: 'K18B',
  name: 'SpeedWithSnapshots',
  run: runSpeedTest,
};

function runSpeedTest(lab: Lab): void {
  const clerks = new Clerks(lab);
  const clerk = clerks.clerk();
  clerks.perform(clerk.put('x', ''));
  const startMs = lab.nowMs;
  const appending = lab.spawn(appendTokens(clerk, 0, 'x', 1_000));
  lab.join([appending], 1_000 * (100 / 3));
  const tookMs = lab.nowMs - startMs;
  assertThat(tookMs <= 1_000 * (100 / 3), `a thousand appends took ${tookMs} ms`);
  checkTokens(0, clerks.perform(clerk.get('x')), 1_000);
  clerks.checkHistory();
}
