/**
 * Property test with random migrations, failed migrations, message delays and stale routing tables.
 * Every command must run exactly once, commands on one key must keep their order, and every read
 * must see all writes acknowledged before it.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { keySlot } from '../store/keySlot.js';
import { encodeCommand, operation } from '../store/kvCommand.js';
import { latin1, latin1Bytes } from '../store/latin1.js';
import { MovingGroups } from './movingGroups.fixture.js';

const names = ['main', 'main/2', 'main/3'];
const keys = ['a', 'b', 'c'];

const process = fc.nat(2);
const key = fc.constantFrom(...keys);
const wish = fc.oneof(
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
type Wish = typeof wish extends fc.Arbitrary<infer T> ? T : never;

class Run {
  readonly #groups: MovingGroups;
  readonly #processes;
  /** The length of each key's value at its latest acknowledged write. */
  readonly #lengths = new Map<string, number>();
  readonly #reads: { key: string; least: number; value: string }[] = [];
  #given = 0;
  #open = 0;

  constructor(delays: readonly number[]) {
    let drawn = 0;
    this.#groups = new MovingGroups(names, () => delays[drawn++ % delays.length]!);
    this.#processes = [names, ['main'], ['main/2']].map((hosted) => this.#groups.process(hosted));
  }

  do(one: Wish): void {
    if ('passMs' in one) return this.#groups.clock.advance(one.passMs);
    if ('to' in one) return this.#move(one.key, one);
    if (!('appends' in one)) return this.#read(one.process, one.key);
    for (let left = one.appends; left > 0; left--) this.#append(one.process, one.key);
  }

  /**
   * Asserts that all requests completed and that the values contain exactly the appended tokens.
   */
  check(): void {
    this.#groups.clock.advance(2_000);
    for (const one of keys) this.#read(0, one);
    this.#groups.clock.advance(2_000);
    expect(this.#open).toBe(0);
    const last = new Map(this.#reads.slice(-keys.length).map(({ key, value }) => [key, value]));
    for (const { key, least, value } of this.#reads) {
      expect(last.get(key)!.startsWith(value)).toBe(true);
      expect(value.length).toBeGreaterThanOrEqual(least);
    }
    const found = [...last.values()].flatMap((value) => {
      const tokens = value.split(' ').slice(0, -1);
      for (const process of this.#processes.keys()) {
        const own = tokens.filter((token) => token.startsWith(`${process}.`));
        const numbers = own.map((token) => Number(token.slice(2)));
        expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
      }
      return tokens;
    });
    expect(new Set(found).size).toBe(this.#given);
    expect(found.length).toBe(this.#given);
  }

  #append(process: number, key: string): void {
    const token = latin1Bytes(`${process}.${this.#given++} `);
    this.#open++;
    const command = encodeCommand(operation.append, 0, latin1Bytes(key), token);
    this.#processes[process]!.execute(command, (outcome) => {
      this.#open--;
      const reply = outcome.type === 'done' ? latin1(outcome.value) : outcome.reason;
      expect(reply).toMatch(/^:\d+$/u);
      this.#lengths.set(key, Math.max(this.#lengths.get(key) ?? 0, Number(reply.slice(1))));
    });
  }

  #read(process: number, key: string): void {
    const least = this.#lengths.get(key) ?? 0;
    this.#open++;
    const query = encodeCommand(operation.get, 0, latin1Bytes(key));
    this.#processes[process]!.query(query, (outcome) => {
      this.#open--;
      const reply = outcome.type === 'done' ? latin1(outcome.value) : outcome.reason;
      expect(reply).toMatch(/^[$_]/u);
      this.#reads.push({ key, least, value: reply.slice(1) });
    });
  }

  #move(key: string, { to, takesMs, isTaken }: Extract<Wish, { to: string }>): void {
    const slot = keySlot(latin1Bytes(key));
    const from = this.#groups.ownerOf(slot);
    if (from === undefined || from === to) return;
    this.#groups.move(from, to, { first: slot, last: slot }, takesMs, isTaken);
  }
}

it('runs commands exactly once and in order while slots migrate', () => {
  const delays = fc.array(fc.nat(5), { minLength: 1, maxLength: 20 });
  fc.assert(
    fc.property(fc.array(wish, { minLength: 5, maxLength: 60 }), delays, (wishes, late) => {
      const run = new Run(late);
      for (const one of wishes) run.do(one);
      run.check();
    }),
    { seed: 18, numRuns: 150 },
  );
});
