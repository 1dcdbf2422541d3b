/** Monotonic reads within a connection, and backpressure for long replies. */

import { describe, expect, it } from 'vitest';
import { storeTraits } from '../../kv/service/kvFrontEnd.js';
import { operation } from '../../kv/store/kvCommand.js';
import type { CommandPort, PortOutcome, PortSuccess } from './commandPort.js';
import { Pipeline } from './pipeline.js';
import { encodeCommand } from './protocol/commandEncoding.js';
import { latin1, latin1Bytes } from './protocol/latin1.js';
import { aggregate, bulkText, errorReply, ok, replyType } from './protocol/reply.js';
import { ReplyWriter } from './respReply.js';

/** A pipeline with one pending read per name. The test completes the reads. */
function pipelineWithReads(names: readonly string[]) {
  const pending: [string, (outcome: PortOutcome) => void][] = [];
  const port = {
    defaultLogName: 'west',
    query: (query: Uint8Array, done: (outcome: PortOutcome) => void) =>
      pending.push([latin1(query), done]),
  } as unknown as CommandPort;
  const pipeline = new Pipeline(port, storeTraits, () => {});
  for (const name of names) {
    pipeline.enqueueCommand(false, latin1Bytes(name), { protocol: 2, isSilent: false });
  }
  /** Completes the latest read of `name` with the state at `index`. */
  const complete = (name: string, index: number, fields: Partial<PortSuccess> = {}) => {
    const position = pending.findLastIndex(([pendingName]) => pendingName === name);
    const [[, done]] = pending.splice(position, 1) as [(typeof pending)[number]];
    done({ type: 'done', index, value: latin1Bytes(`:${index}`), ...fields });
  };
  const pendingNames = () => pending.map(([name]) => name);
  const written = () => {
    const writer = new ReplyWriter();
    pipeline.writeTo(writer, 1_000);
    return writer
      .take()
      .map((bytes) => latin1(bytes))
      .join('');
  };
  return { complete, pendingNames, written };
}

describe('reads of one connection', () => {
  it('are retried if an earlier read saw a newer state', () => {
    const { complete, pendingNames, written } = pipelineWithReads(['a', 'b', 'c']);
    complete('b', 5);
    complete('c', 8);
    complete('a', 7);
    expect(pendingNames()).toEqual(['b']);
    complete('b', 9);
    expect(pendingNames()).toEqual(['c']);
    complete('c', 9);
    expect(written()).toBe(':7\r\n:9\r\n:9\r\n');
  });

  it('are also retried if the earlier reply has already been written', () => {
    const { complete, pendingNames, written } = pipelineWithReads(['a', 'b']);
    complete('a', 7);
    expect(written()).toBe(':7\r\n');
    complete('b', 6);
    expect(pendingNames()).toEqual(['b']);
    complete('b', 7);
    expect(written()).toBe(':7\r\n');
  });

  const west = { logName: 'west' };
  const acrossGroups = (firstIndex: number, lastIndex: number) => ({
    readStates: [
      { logName: 'east', firstIndex: 1, lastIndex: 1 },
      { ...west, firstIndex, lastIndex },
    ],
  });
  const redirected = { logName: 'east', wasRedirected: true };
  const wrongType = { ...west, value: errorReply('WRONGTYPE') };

  it.each([
    ['across groups, behind a newer read', [7, west], [0, acrossGroups(5, 6)], true],
    ['across groups, if confirmed late enough', [7, west], [0, acrossGroups(5, 7)], false],
    ['behind a newer read across groups', [0, acrossGroups(7, 9)], [6, west], true],
    ['behind an older read across groups', [0, acrossGroups(6, 9)], [6, west], false],
    ['both across groups', [0, acrossGroups(7, 7)], [0, acrossGroups(5, 6)], true],
    ['in a transaction', [7, west], [0, { wasRedirected: true }], true],
    ['behind a redirected read', [2, redirected], [9, west], true],
    ['of the default group, behind a read that names it', [7, west], [6, {}], true],
    ['naming the default group, behind a read that does not', [7, {}], [6, west], true],
    ['with an error reply, behind a newer read', [7, west], [6, wrongType], true],
    ['behind a newer read with an error reply', [7, wrongType], [6, west], true],
    ['of another group', [7, west], [2, { logName: 'east' }], false],
  ] as const)('are checked in either order of completion: %s', (_, first, second, isRetried) => {
    for (const order of ['ab', 'ba']) {
      const { complete, pendingNames } = pipelineWithReads(['a', 'b']);
      for (const name of order) {
        const [index, fields] = name === 'a' ? first : second;
        complete(name, index, fields);
      }
      expect(pendingNames()).toEqual(isRetried ? ['b'] : []);
    }
  });

  it('are not retried forever if the log of a recovered group is shorter', () => {
    const { complete, written } = pipelineWithReads(['a', 'b']);
    complete('a', 70);
    complete('b', 6);
    complete('b', 6);
    expect(written()).toBe(':70\r\n:6\r\n');
  });

  it('are not retried if they complete in order', () => {
    const { complete, pendingNames } = pipelineWithReads(['a', 'b', 'c']);
    for (const name of ['a', 'b', 'c']) complete(name, 3);
    expect(pendingNames()).toEqual([]);
  });
});

describe('commands whose replies may be long', () => {
  const bytesMax = 1_000;

  /** A pipeline with `count` GETDEL commands, which the test completes. */
  function pipelineWithGetDels(count: number) {
    const pending: ((outcome: PortOutcome) => void)[] = [];
    const execute = (_command: Uint8Array, done: (outcome: PortOutcome) => void) =>
      pending.push(done);
    const pipeline = new Pipeline(
      { execute, wallMs: () => 0 } as unknown as CommandPort,
      storeTraits,
      () => {},
      bytesMax,
    );
    const command = encodeCommand(operation.getAndRemove, 0, latin1Bytes('key'));
    for (let i = 0; i < count; i++)
      pipeline.enqueueCommand(true, command, { protocol: 2, isSilent: false });
    const completeAll = (length: number) => {
      const value = new Uint8Array(length).fill(0x78);
      value[0] = 0x24;
      for (const done of pending.splice(0)) done({ type: 'done', index: 1, value });
    };
    return { pipeline, pending, completeAll };
  }

  it('are submitted one at a time, and only with free capacity, while replies are long', () => {
    const { pipeline, pending, completeAll } = pipelineWithGetDels(6);
    expect(pending.length).toBe(1);
    completeAll(600);
    expect(pending.length).toBe(1);
    completeAll(600);
    expect([pending.length, pipeline.count]).toEqual([0, 6]);
    pipeline.writeTo(new ReplyWriter(), 1);
    expect(pending.length).toBe(1);
  });

  it('are submitted together once their replies turn out to be short', () => {
    const { pending, completeAll } = pipelineWithGetDels(100);
    const batches: number[] = [];
    while (pending.length > 0) {
      batches.push(pending.length);
      completeAll(2);
    }
    expect(batches).toEqual([1, 2, 8, 64, 25]);
  });
});

it('submits FLUSHALL alone, and DBSIZE of several groups only after earlier requests', () => {
  const pending: [string, (outcome: PortOutcome) => void][] = [];
  const submit = (command: Uint8Array, done: (outcome: PortOutcome) => void) =>
    pending.push([Object.entries(operation).find(([, code]) => code === command[0])![0], done]);
  const pipeline = new Pipeline(
    { execute: submit, query: submit, wallMs: () => 0, isSharded: true } as unknown as CommandPort,
    storeTraits,
    () => {},
  );
  const { set, clear, count, get } = operation;
  const key = latin1Bytes('key');
  for (const code of [set, set, clear, set, get, count, set]) {
    pipeline.enqueueCommand(code < 128, encodeCommand(code, 0, key), {
      protocol: 2,
      isSilent: false,
    });
  }
  const batches: string[][] = [];
  while (pending.length > 0) {
    const batch = pending.splice(0);
    batches.push(batch.map(([name]) => name));
    for (const [, done] of batch) done({ type: 'done', index: 1, value: latin1Bytes('+OK') });
  }
  expect(batches).toEqual([['set', 'set'], ['clear'], ['set', 'get'], ['count'], ['set']]);
});

describe('a long aggregate', () => {
  it.each([2, 3] as const)('is written in several ticks, in RESP%i', (protocol) => {
    const elements = Array.from({ length: 2_000 }, (_, n) => bulkText(`${n}`.padEnd(700, '.')));
    const pipeline = new Pipeline({} as CommandPort, storeTraits, () => {});
    const writer = new ReplyWriter();
    for (const reply of [aggregate(replyType.pairs, elements), ok]) {
      writer.write(reply, protocol);
      pipeline.enqueueReply(reply, { protocol, isSilent: false });
    }
    const expected = Buffer.concat(writer.take());
    const parts: Uint8Array[] = [];
    while (pipeline.isReady) {
      pipeline.writeTo(writer, Number.POSITIVE_INFINITY);
      parts.push(Buffer.concat(writer.take()));
    }
    expect(parts).toHaveLength(3);
    expect(Buffer.concat(parts).equals(expected)).toBe(true);
  });
});
