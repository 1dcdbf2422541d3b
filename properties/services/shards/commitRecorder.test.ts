import { expect, it } from 'vitest';
import { CommitRecorder } from './commitRecorder.js';

it('puts the expiry of a locked key before the write of the transaction that has seen it', () => {
  const recorder = new CommitRecorder({ nowMs: 0 });
  const changesOf = (...labels: string[]) => labels.map((label) => ({ part: label[0]!, label }));
  recorder.add(changesOf('b set'));
  recorder.add(changesOf('a appended'), 'west 1');
  recorder.add(changesOf('b expired', 'c expired'));
  recorder.absorb('west 1', ['b']);
  recorder.add(changesOf('b appended'), 'west 1');
  expect(recorder.commits.map(({ changes }) => changes)).toEqual([
    changesOf('b set'),
    changesOf('a appended', 'b expired', 'b appended'),
    changesOf('c expired'),
  ]);
});
