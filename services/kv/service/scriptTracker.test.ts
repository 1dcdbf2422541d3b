import { describe, expect, it } from 'vitest';
import { trackScripts } from './scriptTracker.js';

type Progress = { state: 'running' | 'rolledBack'; execution: { isApplied: boolean } };

/** Returns what SCRIPT KILL learns if the server passes the entry with the script in this state. */
function outcomeAfter(end: Progress): string | undefined {
  const progress: Progress = { state: 'running', execution: { isApplied: false } };
  const waiters: ((error: undefined) => void)[] = [];
  const whenApplied = (_index: number, done: (error: undefined) => void) => {
    waiters.push(done);
    return () => {};
  };
  let begin: ((progress: Progress) => void) | undefined;
  const runningScript = trackScripts({
    store: { whenScriptBegins: (listener) => void (begin = listener) },
    clock: { monotonicMs: () => 0 },
    server: () => ({ lastApplied: 1, whenApplied }),
    ownsSlot: () => true,
  });
  begin!(progress);
  let outcome: string | undefined;
  runningScript()!.whenEnded((value) => void (outcome = value));
  Object.assign(progress, end);
  for (const done of waiters) done(undefined);
  expect(runningScript()).toBeUndefined();
  return outcome;
}

describe('the outcome of a script', () => {
  it('is known once its run has been applied', () => {
    expect(outcomeAfter({ state: 'rolledBack', execution: { isApplied: true } })).toBe(
      'rolledBack',
    );
  });

  it('is unknown if the store has discarded its run, or a snapshot has replaced it', () => {
    expect(outcomeAfter({ state: 'rolledBack', execution: { isApplied: false } })).toBe('unknown');
    expect(outcomeAfter({ state: 'running', execution: { isApplied: false } })).toBe('unknown');
  });
});
