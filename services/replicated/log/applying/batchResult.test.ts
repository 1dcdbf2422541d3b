import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { stringifyWithRawJson } from '../../../../actors/wire/rawJson.js';
import type { BatchResult } from '../../model/state/instanceCommand.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';

const note = createMachine({
  context: { text: '' },
  on: { write: { actions: assign({ text: ({ event }) => event['text'] }) } },
});

it.each([1, 2])('a batch at version %i is encoded as JSON.stringify encodes it', (version) => {
  const log = new InstancesLog(note, { version }).adoptNewestSemantics();
  const write = (text: string) => ({ type: 'write', text });
  const events = [write('"\n'), { type: 'other' }, { type: '*' }, write('x'.repeat(20_000))];
  const commands = events.map((event) => ({ machine: 'm', key: 'k', event, release: version }));
  const result = log.apply({ duty: 'batch', commands }, 1.5) as unknown as BatchResult;
  const outcomes = result.results.map((item) =>
    'error' in item ? 'error' : 'handled' in item && item.handled,
  );
  expect(outcomes).toEqual([true, false, 'error', true]);
  expect(stringifyWithRawJson(result)).toBe(JSON.stringify({ ...result }));
});
