import { expect, it, onTestFinished, vi } from 'vitest';
import { printError, printThrown, setProcessLog, warnOnce } from './warnings.js';

const forging = 'a\nb\r\u001b\u0085\u2028';

it('no text can start a line of its own on the console', () => {
  const print = vi.spyOn(console, 'error').mockReturnValue();
  onTestFinished(() => print.mockRestore());
  printError(forging);
  printThrown(forging, new Error(forging, { cause: 'deeper' }));
  printThrown('x', Object.create(null));
  expect(print.mock.calls).toEqual([
    ['raftchart: a b????'],
    [expect.stringMatching(/^raftchart: a b\?{4}: Error: a b\?{4}; caused by deeper; at .*$/u)],
    ['raftchart: x: an object without a message'],
  ]);
});

it('the log of the process gets warnings and errors instead of the console', () => {
  const log = vi.fn();
  vi.stubGlobal(Symbol.for('raftchart.processLog'), undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  setProcessLog(log);
  warnOnce(forging);
  printError('no');
  expect(log.mock.calls).toEqual([
    ['a b????', 'warn'],
    ['no', 'error'],
  ]);
});
