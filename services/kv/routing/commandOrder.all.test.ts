/**
 * Property test with random migrations, failed migrations, message delays and stale routing tables.
 * Every command must run exactly once, commands on one key must keep their order, and every read
 * must see all writes acknowledged before it.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { keySlot } from '../../platform/redis/protocol/keySlot.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { operation } from '../store/kvCommand.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';

const names = ['main', 'main/2', 'main/3'];
const keys = ['a', 'b', 'c'];

const process = fc.nat(2);
const key = fc.constantFrom(...keys);
const actionArbitrary = fc.oneof(
  { weight: 4, arbitrary: fc.record({ process, key, appends: fc.integer({ min: 1, max: 5 }) }) },
  { weight: 2, arbitrary: fc.record({ process, key }) },
  { weight: 3, arbitrary: fc.record({ passMs: fc.nat(6) }) },
  {
    weight: 3,
    arbitrary: fc.record({
      key,
      to: fc.constantFrom(...names),
      takesMs: fc.integer({ min: 1, max: 12 }),
      isTaken: fc.boolean(),
    }),
  },
);
type Action = typeof actionArbitrary extends fc.Arbitrary<infer T> ? T : never;

class Scenario {
  readonly #groups: MovingGroups;
  readonly #processes;
  /** The length of each key's value at its latest acknowledged write. */
  readonly #lengths = new Map<string, number>();
  readonly #reads: { key: string; lengthMin: number; value: string }[] = [];
  #appendCount = 0;
  #pendingCount = 0;

  constructor(delays: readonly number[]) {
    let delayIndex = 0;
    this.#groups = new MovingGroups(names, () => delays[delayIndex++ % delays.length]!);
    this.#processes = [names, ['main'], ['main/2']].map((hosted) => this.#groups.process(hosted));
  }

  perform(action: Action): void {
    if ('passMs' in action) return this.#groups.clock.advance(action.passMs);
    if ('to' in action) return this.#move(action.key, action);
    if (!('appends' in action)) return this.#read(action.process, action.key);
    for (let remaining = action.appends; remaining > 0; remaining--)
      this.#append(action.process, action.key);
  }

  /**
   * Asserts that all requests completed and that the values contain exactly the appended tokens.
   */
  check(): void {
    this.#groups.clock.advance(2_000);
    for (const name of keys) this.#read(0, name);
    this.#groups.clock.advance(2_000);
    expect(this.#pendingCount).toBe(0);
    const finalValues = new Map(
      this.#reads.slice(-keys.length).map(({ key, value }) => [key, value]),
    );
    for (const { key, lengthMin, value } of this.#reads) {
      expect(finalValues.get(key)!.startsWith(value)).toBe(true);
      expect(value.length).toBeGreaterThanOrEqual(lengthMin);
    }
    const allTokens = [...finalValues.values()].flatMap((value) => {
      const tokens = value.split(' ').slice(0, -1);
      for (const process of this.#processes.keys()) {
        const processTokens = tokens.filter((token) => token.startsWith(`${process}.`));
        const numbers = processTokens.map((token) => Number(token.slice(2)));
        expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
      }
      return tokens;
    });
    expect(new Set(allTokens).size).toBe(this.#appendCount);
    expect(allTokens.length).toBe(this.#appendCount);
  }

  #append(process: number, key: string): void {
    const token = latin1Bytes(`${process}.${this.#appendCount++} `);
    this.#pendingCount++;
    const command = encodeCommand(operation.append, 0, latin1Bytes(key), token);
    this.#processes[process]!.execute(command, (outcome) => {
      this.#pendingCount--;
      const reply = outcome.type === 'done' ? latin1(outcome.value) : outcome.reason;
      expect(reply).toMatch(/^:\d+$/u);
      this.#lengths.set(key, Math.max(this.#lengths.get(key) ?? 0, Number(reply.slice(1))));
    });
  }

  #read(process: number, key: string): void {
    const lengthMin = this.#lengths.get(key) ?? 0;
    this.#pendingCount++;
    const query = encodeCommand(operation.get, 0, latin1Bytes(key));
    this.#processes[process]!.query(query, (outcome) => {
      this.#pendingCount--;
      const reply = outcome.type === 'done' ? latin1(outcome.value) : outcome.reason;
      expect(reply).toMatch(/^[$_]/u);
      this.#reads.push({ key, lengthMin, value: reply.slice(1) });
    });
  }

  #move(key: string, { to, takesMs, isTaken }: Extract<Action, { to: string }>): void {
    const slot = keySlot(latin1Bytes(key));
    const from = this.#groups.ownerOf(slot);
    if (from === undefined || from === to) return;
    this.#groups.move(from, to, { first: slot, last: slot }, takesMs, isTaken);
  }
}

it('runs commands exactly once and in order while slots migrate', async () => {
  const delays = fc.array(fc.nat(5), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(
      fc.array(actionArbitrary, { minLength: 5, maxLength: 60 }),
      delays,
      (actions, delaysMs) => {
        const scenario = new Scenario(delaysMs);
        for (const action of actions) scenario.perform(action);
        scenario.check();
      },
    ),
    { seed: 18, numRuns: 150 },
  );
});
