import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import {
  burstMax,
  Logger,
  type LoggerOptions,
  type LogRecord,
  repeatIntervalMs,
} from './logger.js';

function setUp(options: Partial<LoggerOptions> = {}) {
  const clock = new ManualClock();
  const lines: string[] = [];
  const logger = new Logger({
    clock,
    time: () => 'T',
    write: (line) => lines.push(line),
    ...options,
  });
  const log = (message: string, rest: Partial<LogRecord> = {}) =>
    logger.log({ level: 'warn', server: 's1', group: 'main/2', message, ...rest });
  return { clock, lines, log };
}

describe('a logger', () => {
  it('escapes the line separators that JSON allows', () => {
    const { lines, log } = setUp({ format: 'json' });
    log('a\u2028b\u0085');
    expect(lines[0]).toContain('"a\\u2028b\\u0085"');
    expect(JSON.parse(lines[0]!).message).toBe('a\u2028b\u0085');
  });

  it.each([
    ['text', 'T warn server s1 of cluster main/2: s2: a\\nb\\u001b'],
    ['plain', 'server s1 of cluster main/2: s2: a\\nb\\u001b'],
    [
      'json',
      '{"time":"T","level":"warn","server":"s1","group":"main/2","about":"s2",' +
        '"message":"a\\nb\\u001b"}',
    ],
  ] as const)('writes any message as one line of %s', (format, line) => {
    const { lines, log } = setUp({ format });
    log('a\nb\u001B', { about: 's2' });
    expect(lines).toEqual([line]);
  });

  it('leaves out the levels below its own', () => {
    const { lines, log } = setUp({ level: 'warn' });
    for (const level of ['info', 'warn', 'error'] as const) log('x', { level });
    expect(lines.map((line) => line.split(' ')[1])).toEqual(['warn', 'error']);
  });

  it('writes a few similar messages, and later the last one with a count', () => {
    const { clock, lines, log } = setUp({ format: 'json' });
    for (let i = 0; i < 100; i++) log(`rejected port ${i}`, { about: `10.0.0.${i}` });
    log('another message');
    expect(lines).toHaveLength(burstMax + 1);
    clock.advance(repeatIntervalMs);
    expect(JSON.parse(lines.at(-1)!)).toMatchObject({
      message: 'rejected port 99',
      suppressed: 94,
    });
    log('rejected port 100', { about: '10.0.0.1' });
    expect(lines).toHaveLength(burstMax + 3);
  });

  it('bounds a flood of different messages, and still writes each new state', () => {
    const { lines, log } = setUp();
    for (let i = 0; i < 5_000; i++) log(`unknown user x${i}`);
    expect(lines.splice(0).length).toBeLessThan(300);
    for (let term = 0; term < 20; term++) log(`leader in term ${term}`, { isState: true });
    expect(lines).toHaveLength(20);
  });

  it('rejects an unknown format or level', () => {
    expect(() => setUp({ format: 'xml' as 'json' })).toThrow('xml is not one of text, json, plain');
    expect(() => setUp({ level: 'debug' as 'info' })).toThrow('debug is not one of');
  });
});
