/** Unique tokens that clients append, to detect lost, duplicated and reordered appends. */
import type { KvValue } from '../../../../sim/linearizability/kv.js';
import { assertThat } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../protocols/labScenarios/lab/task.js';
import type { Clerk } from './clerks.js';

/** Returns the token that a client uses for its append number `sequence`, counted from 0. */
export function token(client: number, sequence: number): string {
  return `x ${client} ${sequence} y`;
}

export function* appendTokens(clerk: Clerk, client: number, key: string, count: number): Task {
  for (let i = 0; i < count; i++) yield* clerk.append(key, token(client, i));
}

/** Asserts that `value` contains the client's first `count` tokens, each once and in order. */
export function checkTokens(client: number, value: KvValue, count: number): void {
  const text = value ?? '';
  let previousOffset = -1;
  for (let sequence = 0; sequence < count; sequence++) {
    const expected = token(client, sequence);
    const offset = text.indexOf(expected);
    assertThat(offset >= 0, `${expected} is lost`);
    assertThat(text.lastIndexOf(expected) === offset, `${expected} is duplicated`);
    assertThat(offset > previousOffset, `${expected} is out of order`);
    previousOffset = offset;
  }
}
