import { describe, expect, it } from 'vitest';
import { CrashNote, CrashNoteFile } from './nodeCrashNote.js';

const last = { token: 7, from: 5_000_000_000, to: 5_000_000_100 };

function openCrashNote(): { file: CrashNoteFile; note: CrashNote } {
  const file = new CrashNoteFile();
  return { file, note: new CrashNote(file.descriptor as number) };
}

describe('a last note', () => {
  it('is the record that was written last', () => {
    const { file, note } = openCrashNote();
    note.write({ token: 6, from: 1, to: 2 });
    note.write(last);
    expect(file.readAndClose()).toEqual(last);
  });

  it('is undefined before the first record and after clearing', () => {
    expect(openCrashNote().file.readAndClose()).toBeUndefined();
    const { file, note } = openCrashNote();
    note.write(last);
    note.clear();
    expect(file.readAndClose()).toBeUndefined();
  });
});
