import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { activity, type ProgressCall } from '../../services/replicated/activities/activity.js';
import { checkChart } from '../checkChart.js';

const report = ({ sendBack }: ProgressCall) => sendBack({ type: 'half' });
const works = {
  silent: async ({ input }: ProgressCall) => input,
  reporting: report,
  delegating: (call: ProgressCall) => report(call),
};

it.each([
  ['silent', 'root', false],
  ['reporting', 'root', false],
  ['silent', 'child', false],
  ['reporting', 'child', true],
  ['delegating', 'child', true],
] as const)('a %s activity of the %s leaves events unknown: %s', (name, owner, isUnknown) => {
  const src = activity(works[name], { concurrency: { key: String, limit: 1 } });
  const job = createMachine({
    initial: 'working',
    states: { working: { invoke: { id: 'work', src, onDone: 'over', onError: 'over' } }, over: {} },
  });
  const machine = owner === 'root' ? job : createMachine({ invoke: { id: 'job', src: job } });
  const options = { invariants: { Any: () => true }, children: owner === 'child', onWarning() {} };
  expect(checkChart(machine, options).warnings).toEqual(
    isUnknown ? [expect.stringContaining('what it sends is unknown')] : [],
  );
});
