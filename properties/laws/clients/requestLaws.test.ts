/** Tests of the invariants on request ids: each must detect a run that violates it. */
import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../machines/state/entry.js';
import type { CommandId, Law, ObservedClientEvent, Watch } from '../../../sim/law.js';
import { entry } from '../../../testSupport/charts/script.js';
import { honestAcknowledgements, oncePerRequest } from './requestLaws.js';

function executes(watch: Watch, logEntry: Entry): string | undefined {
  watch.executed?.('a', logEntry.index, logEntry.term);
  return applies(watch, logEntry);
}

function applies(watch: Watch, logEntry: Entry): string | undefined {
  return watch.applied?.('a', {
    entry: logEntry,
    outcome: { type: 'done', index: logEntry.index, value: 0 },
  });
}

function command(index: number, sequence: number, firstUnacknowledged = 1): Entry {
  return { ...entry(index, 1), sessionId: 2, sequence, firstUnacknowledged };
}

function settled(...names: CommandId[]): ObservedClientEvent {
  return { type: 'settled', client: 7, outcome: 'done', names, index: 5 };
}

function name(sequence: number): CommandId {
  return { sessionId: 2, sequence };
}

describe('Once Per Request', () => {
  const law: Law = oncePerRequest;

  it('breaks when one request is executed under two ids, before or after it settles', () => {
    const before = law.watch();
    executes(before, command(5, 1));
    executes(before, command(6, 2));
    expect(before.client?.(settled(name(1), name(2)))).toContain('command 1 of session 2 and as');
    const after = law.watch();
    executes(after, command(5, 1));
    expect(after.client?.(settled(name(1), name(2)))).toBeUndefined();
    expect(executes(after, command(6, 2))).toContain('command 2 of session 2');
  });

  it('holds for two requests with one id each, and if a retry is not executed', () => {
    const watch = law.watch();
    for (const sequence of [1, 2]) {
      expect(executes(watch, command(4 + sequence, sequence))).toBeUndefined();
      expect(watch.client?.(settled(name(sequence)))).toBeUndefined();
    }
    executes(watch, command(8, 3));
    applies(watch, command(9, 4));
    expect(watch.client?.(settled(name(3), name(4)))).toBeUndefined();
    expect(watch.sometimes).toEqual({ 'a request of a session was executed': 3 });
  });
});

describe('Honest Acknowledgements', () => {
  it('breaks when a client acknowledges a result that it still waits for', () => {
    const watch = honestAcknowledgements.watch();
    applies(watch, command(5, 3, 2));
    expect(watch.client?.(settled(name(2)))).toBeUndefined();
    expect(watch.client?.(settled(name(1)))).toContain('acknowledged all below 2');
  });

  it('holds if the result arrived before the acknowledgement', () => {
    const watch = honestAcknowledgements.watch();
    expect(watch.client?.(settled(name(1)))).toBeUndefined();
    applies(watch, command(5, 2, 2));
    expect(watch.client?.(settled(name(2)))).toBeUndefined();
    expect(watch.sometimes).toEqual({ 'a client acknowledged a result': 1 });
  });
});
