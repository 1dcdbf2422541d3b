import { expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { AdmittedCommands } from './admittedCommands.js';

const command = Uint8Array.of(1);

/** Admits a command that has one second, of which its work may take 900 ms. */
function admit(isUrgent = false) {
  const clock = new ManualClock();
  const server = {
    workMs: 0,
    overload: { refused: 0 },
    stateMachine: { isUrgent: () => isUrgent },
  };
  const admitted = new AdmittedCommands(server, clock);
  admitted.add(command, 1_000);
  return { clock, server, admitted };
}

it.each([
  [800, 800, 100, false],
  [800, 800, 101, true],
  [800, 400, 500, false],
  [800, 401, 500, true],
  [500, 400, 500, false],
  [500, 401, 500, true],
])('after %i ms, %i of them work, a step of %i ms is refused: %s', (ms, workMs, nextMs, isLate) => {
  const { clock, server, admitted } = admit();
  clock.advance(ms);
  server.workMs = workMs;
  admitted.add(command, 9_000);
  expect([nextMs, 0].map((it) => admitted.refusesAsLate(command, it))).toEqual([isLate, isLate]);
  expect([admitted.delete(command), server.overload.refused]).toEqual([isLate, Number(isLate)]);
  expect(admitted.refusesAsLate(command, nextMs)).toBe(false);
});

it.each([false, true])(
  'a late command has had an effect if it has begun (urgent: %s)',
  (isUrgent) => {
    const { clock, server, admitted } = admit(isUrgent);
    admitted.refusesAsLate(command, 0);
    clock.advance((server.workMs = 1_000));
    expect([admitted.refusesAsLate(command, 0), admitted.delete(command)]).toEqual([
      !isUrgent,
      false,
    ]);
  },
);
