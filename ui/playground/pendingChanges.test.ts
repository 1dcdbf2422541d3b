import { expect, it } from 'vitest';
import { initialScenario, withDeviation, withFault, withHealed, withRequest } from './edits.js';
import { changesBetween } from './pendingChanges.js';
import type { RecordedMessage } from './recording.js';

const fault = { kind: 'kill', server: 0 } as const;
const killed = withFault(initialScenario, 800, fault);

it('names a new fault and its server, and no earlier fault', () => {
  const paused = withFault(killed, 900, { kind: 'pause', server: 2 });
  expect(changesBetween(killed, paused)).toEqual([{ text: 'S3 paused', server: 2 }]);
  expect(changesBetween(paused, killed)).toEqual([]);
});

it('names the end of a fault', () => {
  const healed = withHealed(killed, 900, [{ fault, server: 0, at: 800, healedAt: Infinity }]);
  expect(changesBetween(killed, healed)).toEqual([{ text: 'end of S1 killed', server: 0 }]);
});

it('names changed messages and new requests', () => {
  const message = { from: 0, to: 1, number: 4 } as RecordedMessage;
  const edits = [
    withDeviation(killed, message, 'drop'),
    withDeviation(killed, message, { delayMs: 100 }),
    withRequest(killed, { at: 900, client: 1, server: 1, command: 10 }),
  ];
  expect(edits.flatMap((edited) => changesBetween(killed, edited))).toEqual([
    { text: 'message S1 → S2 dropped' },
    { text: 'message S1 → S2 delayed' },
    { text: 'add 10 at S2', server: 1 },
  ]);
});
