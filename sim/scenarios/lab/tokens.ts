/**
 * Unique tokens that clients append, so that lost, duplicated and reordered appends can be
 * detected.
 */
import type { KvValue } from '../../linearizability/kv.js';
import type { Clerk } from '../clerks.js';
import { assertThat } from './scenarioFailed.js';
import type { Task } from './task.js';

/** Returns the token of a client with this sequence number, starting at 0. */
export function token(client: number, number: number): string {
  return `x ${client} ${number} y`;
}

/** Appends `count` tokens of a client sequentially. */
export function* appendTokens(clerk: Clerk, client: number, key: string, count: number): Task {
  for (let i = 0; i < count; i++) yield* clerk.append(key, token(client, i));
}

/** Asserts that `value` contains the client's first `count` tokens, each once and in order. */
export function checkTokens(client: number, value: KvValue, count: number): void {
  const text = value ?? '';
  let last = -1;
  for (let number = 0; number < count; number++) {
    const one = token(client, number);
    const at = text.indexOf(one);
    assertThat(at >= 0, `${one} is lost`);
    assertThat(text.lastIndexOf(one) === at, `${one} is duplicated`);
    assertThat(at > last, `${one} is out of order`);
    last = at;
  }
}
