/** Monotonic reads within a connection, and backpressure for long replies. */
import { describe, expect, it } from 'vitest';
import { encodeCommand, operation } from '../store/kvCommand.js';
import { latin1, latin1Bytes } from '../store/latin1.js';
import type { CommandPort, PortOutcome } from './commandPort.js';
import { Pipeline } from './pipeline.js';
import { ReplyWriter } from './respReply.js';

/** A pipeline with one pending read per name. The test completes the reads. */
function reading(names: readonly string[]) {
  const asked: [string, (outcome: PortOutcome) => void][] = [];
  const port = {
    query: (query: Uint8Array, done: (outcome: PortOutcome) => void) =>
      asked.push([latin1(query), done]),
  } as unknown as CommandPort;
  const pipeline = new Pipeline(port, () => {});
  for (const name of names) {
    pipeline.ask(false, latin1Bytes(name), { protocol: 2, isSilent: false });
  }
  /** Completes the latest read of `name` with the state at `index`. */
  const answer = (name: string, index: number) => {
    const at = asked.findLastIndex(([one]) => one === name);
    const [[, done]] = asked.splice(at, 1) as [(typeof asked)[number]];
    done({ type: 'done', index, value: latin1Bytes(`:${index}`) });
  };
  const open = () => asked.map(([name]) => name);
  const written = () => {
    const writer = new ReplyWriter();
    pipeline.writeTo(writer, 1_000);
    return writer
      .take()
      .map((bytes) => latin1(bytes))
      .join('');
  };
  return { answer, open, written };
}

describe('reads of one connection', () => {
  it('are retried if an earlier read saw a newer state', () => {
    const { answer, open, written } = reading(['a', 'b', 'c']);
    answer('b', 5);
    answer('c', 8);
    answer('a', 7);
    expect(open()).toEqual(['b']);
    answer('b', 6);
    expect(open()).toEqual(['b']);
    answer('b', 9);
    expect(open()).toEqual(['c']);
    answer('c', 9);
    expect(written()).toBe(':7\r\n:9\r\n:9\r\n');
  });

  it('are also retried if the earlier reply has already been written', () => {
    const { answer, open, written } = reading(['a', 'b']);
    answer('a', 7);
    expect(written()).toBe(':7\r\n');
    answer('b', 6);
    expect(open()).toEqual(['b']);
    answer('b', 7);
    expect(written()).toBe(':7\r\n');
  });

  it('are not retried if they complete in order', () => {
    const { answer, open } = reading(['a', 'b', 'c']);
    for (const name of ['a', 'b', 'c']) answer(name, 3);
    expect(open()).toEqual([]);
  });
});

describe('commands whose replies may be long', () => {
  const bytesMax = 1_000;

  /** A pipeline with `count` GETDEL commands, which the test completes. */
  function taking(count: number) {
    const asked: ((outcome: PortOutcome) => void)[] = [];
    const execute = (_command: Uint8Array, done: (outcome: PortOutcome) => void) =>
      asked.push(done);
    const pipeline = new Pipeline({ execute } as unknown as CommandPort, () => {}, bytesMax);
    const command = encodeCommand(operation.getAndRemove, 0, latin1Bytes('key'));
    for (let i = 0; i < count; i++) pipeline.ask(true, command, { protocol: 2, isSilent: false });
    const answerAll = (length: number) => {
      const value = new Uint8Array(length).fill(0x78);
      value[0] = 0x24;
      for (const done of asked.splice(0)) done({ type: 'done', index: 1, value });
    };
    return { pipeline, asked, answerAll };
  }

  it('are submitted one at a time, and only with free capacity, while replies are long', () => {
    const { pipeline, asked, answerAll } = taking(6);
    expect(asked.length).toBe(1);
    answerAll(600);
    expect(asked.length).toBe(1);
    answerAll(600);
    expect([asked.length, pipeline.count]).toEqual([0, 6]);
    pipeline.writeTo(new ReplyWriter(), 1);
    expect(asked.length).toBe(1);
  });

  it('are submitted together once their replies turn out to be short', () => {
    const { asked, answerAll } = taking(100);
    const together: number[] = [];
    while (asked.length > 0) {
      together.push(asked.length);
      answerAll(2);
    }
    expect(together).toEqual([1, 2, 8, 89]);
  });
});

it('submits FLUSHALL alone, and DBSIZE only after earlier requests have completed', () => {
  const asked: [string, (outcome: PortOutcome) => void][] = [];
  const ask = (command: Uint8Array, done: (outcome: PortOutcome) => void) =>
    asked.push([Object.entries(operation).find(([, code]) => code === command[0])![0], done]);
  const pipeline = new Pipeline({ execute: ask, query: ask } as unknown as CommandPort, () => {});
  const { set, clear, count, get } = operation;
  const key = latin1Bytes('key');
  for (const code of [set, set, clear, set, get, count, set]) {
    pipeline.ask(code < 128, encodeCommand(code, 0, key), { protocol: 2, isSilent: false });
  }
  const together: string[][] = [];
  while (asked.length > 0) {
    const all = asked.splice(0);
    together.push(all.map(([name]) => name));
    for (const [, done] of all) done({ type: 'done', index: 1, value: latin1Bytes('+OK') });
  }
  expect(together).toEqual([['set', 'set'], ['clear'], ['set', 'get'], ['count'], ['set']]);
});
