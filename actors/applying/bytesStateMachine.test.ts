/** Tests the adapter from a typed state machine to the byte-level interface. */
import { describe, expect, it } from 'vitest';
import { toBytesStateMachine } from './bytesStateMachine.js';
import { type AppliedEntry, jsonCodec, type StateMachine } from './stateMachine.js';

type Words = StateMachine<string, number, string, boolean>;

const entry: AppliedEntry = { index: 1, term: 1, at: 5, random: () => 0.5 };

function startWords(overrides: Partial<Words> = {}) {
  const words: string[] = [];
  const machine: Words = {
    apply: (word) => words.push(word),
    query: (word) => words.includes(word),
    snapshot: () => [jsonCodec.encode(words)],
    restore: (chunks) => void words.splice(0, Infinity, ...[...chunks].map(String)),
    ...overrides,
  };
  return { words, bytes: toBytesStateMachine(machine, jsonCodec) };
}

describe('a byte-level state machine', () => {
  it('decodes commands and queries', () => {
    const { words, bytes } = startWords();
    expect(bytes.apply(jsonCodec.encode('Ilias'), entry)).toBe(1);
    expect(bytes.query!(jsonCodec.encode('Ilias'))).toBe(true);
    expect(bytes.query!(jsonCodec.encode('Aeneis'))).toBe(false);
    expect(words).toEqual(['Ilias']);
  });

  it('works without query, tick and dueMs', () => {
    const machine = { apply: () => 0, snapshot: () => [], restore: () => {} };
    const bytes = toBytesStateMachine(machine, jsonCodec);
    expect(bytes.query!(jsonCodec.encode('x'))).toBeUndefined();
    expect(bytes.dueMs!()).toBeUndefined();
    bytes.tick!(7);
  });

  it('forwards tick and dueMs', () => {
    const ticks: number[] = [];
    const { bytes } = startWords({ tick: (at) => ticks.push(at), dueMs: () => 9 });
    bytes.tick!(7);
    expect([ticks, bytes.dueMs!()]).toEqual([[7], 9]);
  });

  it('has beginRestore only if the typed machine does', () => {
    expect('beginRestore' in startWords().bytes).toBe(false);
    const steps: string[] = [];
    const { bytes } = startWords({
      beginRestore: () => ({ push: () => steps.push('push'), finish: () => steps.push('finish') }),
    });
    const restoring = bytes.beginRestore!();
    restoring.push(Uint8Array.of(1));
    restoring.finish();
    expect(steps).toEqual(['push', 'finish']);
  });

  it('has watch only if the typed machine does', () => {
    expect('watch' in startWords().bytes).toBe(false);
    const cancellations: string[] = [];
    const watch: Words['watch'] = (word, answer) => {
      answer(word === 'Ilias');
      return () => cancellations.push('back');
    };
    const { bytes } = startWords({ watch });
    const results: unknown[] = [];
    const cancel = bytes.watch!(jsonCodec.encode('Ilias'), (answer) => results.push(answer));
    cancel();
    expect([results, cancellations]).toEqual([[true], ['back']]);
  });

  it('throws if a command cannot be decoded', () => {
    const { words, bytes } = startWords();
    expect(() => bytes.apply(Uint8Array.of(123), entry)).toThrow(SyntaxError);
    expect(words).toEqual([]);
  });
});

it('tells a state machine of an offline recovery', () => {
  const seen: unknown[] = [];
  const recovered = (...args: unknown[]) => void seen.push(args);
  const machine = { apply() {}, snapshot: () => [], restore() {}, recovered };
  toBytesStateMachine(machine, jsonCodec).recovered!('id', entry);
  expect(seen).toEqual([['id', entry]]);
});
