import { describe, expect, it } from 'vitest';
import { LastGasp, LastGaspFile } from './nodeCrashNote.js';

const last = { token: 7, from: 5_000_000_000, to: 5_000_000_100 };

function openLastGasp(): { file: LastGaspFile; gasp: LastGasp } {
  const file = new LastGaspFile();
  return { file, gasp: new LastGasp(file.descriptor as number) };
}

describe('a last gasp', () => {
  it('is the record that was written last', () => {
    const { file, gasp } = openLastGasp();
    gasp.write({ token: 6, from: 1, to: 2 });
    gasp.write(last);
    expect(file.readAndClose()).toEqual(last);
  });

  it('is undefined before the first record and after clearing', () => {
    expect(openLastGasp().file.readAndClose()).toBeUndefined();
    const { file, gasp } = openLastGasp();
    gasp.write(last);
    gasp.clear();
    expect(file.readAndClose()).toBeUndefined();
  });
});
