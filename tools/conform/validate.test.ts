import { describe, expect, it } from 'vitest';
import { parseTrace } from './validate.js';

const start = '{"cluster":"main","server":"s1","number":1,"type":"start"}';
const step = '{"cluster":"main","server":"s1","number":2,"type":"step"}';
const torn = step.slice(0, 30);

describe('parseTrace', () => {
  it('skips the half line of a killed process, before a start and at the end', () => {
    const lines = parseTrace(['', start, torn, start, step, torn].join('\n'));
    expect(lines.map(({ number }) => number)).toEqual([1, 1, 2]);
  });

  it('rejects half a line anywhere else, and a file that is no trace', () => {
    expect(() => parseTrace([start, torn, step].join('\n'))).toThrow('line 2 is not');
    expect(() => parseTrace('{"name":"raftchart"}')).toThrow('line 1 is not');
    expect(() => parseTrace('null\n')).toThrow('line 1 is not');
  });
});
