/**
 * Prunes the search for a serial order. Each write uses a unique string (a "token"), such as
 * `v12.`, so a value that a client has read reveals which writes built it, and in which order. An
 * order is rejected once it builds such a value differently, or destroys it before it is read.
 */
import type { KvOperation } from './kvClients.js';
import { kvCommands } from './kvCommands.js';
import type { RespValue } from './respClient.js';

/** Returns the tokens in a text. A token is the unique string of one write, such as `v12.`. */
export function tokenNamesIn(text: string): readonly string[] {
  return text.match(/v\d+\./gu) ?? [];
}

const tokenPattern = /v\d+\.(?:<\d+>)?/gu;

type State = ReadonlyMap<string, string>;

export class ObservedValues {
  /** For each value that was read, the number of steps that read it. */
  readonly #readerCounts = new Map<string, number>();
  /** For each written string that a client read, the key's value right after that write. */
  readonly #valuesByLastToken = new Map<string, string>();
  /** The proper prefixes of the values that were read. An append must extend each of them. */
  readonly #extendedValues = new Set<string>();
  readonly #uniqueTokens = new Set<string>();

  /** `outputs` are the known results of the steps that the search orders. */
  constructor(history: readonly KvOperation[], outputs: readonly (RespValue | undefined)[]) {
    const tokens = history.flatMap(({ input = '' }) => input.match(tokenPattern) ?? []);
    for (const token of tokens)
      if (tokens.indexOf(token) === tokens.lastIndexOf(token)) this.#uniqueTokens.add(token);
    // Pruning is valid only for strings, so ignore the values written to collections.
    for (const words of history.flatMap(({ commands }) => commands)) {
      if (kvCommands[words[0]!]?.type === undefined) continue;
      for (const token of words.join(' ').match(tokenPattern) ?? [])
        this.#uniqueTokens.delete(token);
    }
    for (const value of outputs.flatMap((output) => this.#valuesIn(output))) {
      this.#readerCounts.set(value, (this.#readerCounts.get(value) ?? 0) + 1);
      let prefix = '';
      for (const token of value.match(tokenPattern)!) {
        this.#extendedValues.add(prefix);
        prefix += token;
        this.#valuesByLastToken.set(token, prefix);
      }
    }
  }

  /**
   * Returns false if a step makes one of the remaining reads impossible. Also counts the values
   * that the step itself has read, in entries named `read <value>` in the new state.
   */
  allows(oldState: State, newState: Map<string, string>, output: RespValue | undefined): boolean {
    for (const value of this.#valuesIn(output)) {
      const count = Number(newState.get(`read ${value}`) ?? 0) + 1;
      newState.set(`read ${value}`, String(count));
    }
    for (const [key, value] of oldState) {
      if (newState.get(key) === value || key.includes(' ')) continue;
      const values = [...newState.values()];
      if (values.includes(value)) continue;
      if (Number(newState.get(`read ${value}`) ?? 0) < (this.#readerCounts.get(value) ?? 0))
        return false;
      newState.delete(`read ${value}`);
      if (this.#isLostBeforeAppend(value, values, output)) return false;
    }
    for (const [key, value] of newState) {
      if (oldState.get(key) === value || key.includes(' ')) continue;
      const lastToken = value.match(tokenPattern)?.at(-1) ?? '';
      if ((this.#valuesByLastToken.get(lastToken) ?? value) !== value) return false;
    }
    return true;
  }

  /**
   * Whether `value` is gone from the state, although a later read shows that it was appended to.
   */
  #isLostBeforeAppend(
    value: string,
    values: readonly string[],
    output: RespValue | undefined,
  ): boolean {
    const survivors = [...values, ...this.#valuesIn(output)];
    return this.#extendedValues.has(value) && !survivors.some((other) => other.startsWith(value));
  }

  /** Returns the distinct values in a reply that consist only of strings written exactly once. */
  #valuesIn(output: RespValue | undefined): string[] {
    if (Array.isArray(output)) return [...new Set(output.flatMap((item) => this.#valuesIn(item)))];
    const tokens = typeof output === 'string' ? output.match(tokenPattern) : null;
    const isUnique = tokens?.every((token) => this.#uniqueTokens.has(token)) === true;
    return isUnique && tokens!.join('') === output ? [output] : [];
  }
}
