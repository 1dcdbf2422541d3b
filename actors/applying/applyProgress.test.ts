/** Tests that the progress note names the entry in which a process died, and no other. */

import { expect, it, vi } from 'vitest';
import { type Entry, proposal } from '../../machines/state/entry.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { ApplyProgress, notedIndexOf } from './applyProgress.js';

const entryAt = (index: number, term = 1): Entry => ({
  ...proposal('command', Uint8Array.of(index)),
  index,
  term,
  stampMs: 0,
});

/** Starts a process that finds `line` as its note, and the entries 3 to 5 in its log. */
function start(line: string | undefined) {
  const clock = new ManualClock();
  const note = {
    read: () => line,
    write: vi.fn((text: string) => void (line = text)),
    remove: () => void (line = undefined),
    report: vi.fn(),
  };
  const progress = new ApplyProgress({
    note,
    recovered: { base: entryAt(2), entries: [3, 4, 5].map((index) => entryAt(index)) },
    describe: ([key]) => `key ${key!.toFixed()}`,
    monotonicMs: () => clock.monotonicMs(),
  });
  return { progress, note, clock };
}

it('records entries only after a process has died', () => {
  const first = start(undefined);
  first.progress.onPause(false);
  expect([first.progress.isRecording, first.note.write.mock.calls.length]).toEqual([false, 1]);
  const { progress, note } = start(first.note.read());
  expect([progress.isRecording, note.report.mock.calls]).toEqual([true, []]);
  progress.onEntry(entryAt(3));
  progress.stop();
  progress.onPause(false);
  expect([progress.isRecording, note.read()]).toEqual([false, undefined]);
});

it.each([
  ['4 (term 1, kind command: key 4)', entryAt(4)],
  ['6 (term 1, kind command: key 6)', entryAt(6)],
  ['4 (term 2, kind command: key 9)', { ...entryAt(9, 2), index: 4 }],
  ['6 (term 1, kind command)', { ...entryAt(6), bytes: new Uint8Array() }],
  ['6 (term 1, kind tick)', { ...entryAt(6), kind: 'tick' }],
] as const)('the next start reports a death in entry %s', (text, entry) => {
  const { progress, note } = start('running');
  progress.onEntry(entry);
  progress.onEntry(entry);
  expect(note.write).toHaveBeenCalledOnce();
  expect(start(note.read()).note.report.mock.calls).toEqual([[expect.stringContaining(text)]]);
});

it.each([true, false])(
  'blames an entry until the server is past it (backlog: %s)',
  (hasBacklog) => {
    const { progress, note } = start('4 1 command');
    const blamedAfter = (index: number, hasMore: boolean) => {
      progress.onEntry(entryAt(index));
      const during = notedIndexOf(note.read());
      progress.onPause(hasMore);
      return [during, notedIndexOf(note.read())];
    };
    expect(blamedAfter(3, true)).toEqual([4, 4]);
    expect(blamedAfter(4, hasBacklog)).toEqual([4, hasBacklog ? 4 : undefined]);
    expect(blamedAfter(5, true)).toEqual([5, undefined]);
    expect(blamedAfter(5, true)).toEqual([5, undefined]);
  },
);

it('stops recording 5 s after the first new entry, once it has no backlog', () => {
  const { progress, clock } = start('running');
  const isRecording = [5, 6, 7, 8].map((index) => {
    progress.onEntry(entryAt(index));
    clock.advance(5_000);
    progress.onPause(index === 7);
    return progress.isRecording;
  });
  expect(isRecording).toEqual([true, true, true, false]);
});

it('stops blaming an entry that the server has survived, even if that runs again', () => {
  const { progress, note } = start('4 1 command');
  for (const hasBacklog of [false, true]) {
    progress.onEntry(entryAt(4));
    progress.onPause(hasBacklog);
    expect(notedIndexOf(note.read())).toBeUndefined();
  }
});
