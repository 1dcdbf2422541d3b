/**
 * Generates the steps of the store's search. Commands come from the syntax in the command table, so
 * a new command needs no change here. Each run uses a few data types, so that its commands meet.
 */
import * as fc from 'fast-check';
import { sha1Hex } from '../../../../actors/basics/sha1.js';
import {
  anyKey,
  callsOf,
  weighted,
} from '../../../../services/kv/redis/differentialTests/commands.fixture.js';
import { storeCommands } from '../../../../services/kv/store/commands/commandTable.js';
import { chunks, scripts } from '../../../../services/kv/testSupport/corpus.fixture.js';
import { latin1Bytes } from '../../../../services/platform/redis/protocol/latin1.js';
import { benign, type Schedule } from '../../../../sim/schedule.js';

export type Words = readonly string[];

export type StoreStep =
  | { readonly kind: 'run'; readonly words: Words }
  /** Commands in MULTI, in one batch, or in a script that then exceeds a limit. */
  | { readonly kind: 'multi' | 'batch' | 'rollback'; readonly commands: readonly Words[] }
  /** A command that may grow the data by at most `slackBytes`. */
  | { readonly kind: 'ceiling'; readonly words: Words; readonly slackBytes: number }
  /** Adds `count` elements to a key. For a string, it adds keys in the same slot instead. */
  | { readonly kind: 'fill'; readonly key: string; readonly count: number; readonly bytes: number }
  | { readonly kind: 'wait'; readonly ms: number }
  /** Moves all slots to a store whose clock is ahead by `skewMs`, and back. */
  | { readonly kind: 'move'; readonly bytesMax: number; readonly skewMs: number }
  /** `freeze` begins a snapshot that is read later, and `restore` restarts from a snapshot. */
  | { readonly kind: 'freeze' | 'restore' };

/** The log time at which a run begins, in ms. */
export const startMs = 1_000_000;

const prefixByGroup: Readonly<Record<string, string>> = {
  string: 't',
  hash: 'h',
  list: 'l',
  set: 's',
  'sorted-set': 'z',
  stream: 'x',
};

const callScript = 'return redis.pcall(unpack(ARGV))';

const between = (min: number, max: number) => fc.integer({ min, max }).map(String);
const expiries = {
  seconds: between(0, 4),
  milliseconds: between(0, 4_000),
  'unix-time-seconds': between(startMs / 1_000, startMs / 1_000 + 10),
  'unix-time-milliseconds': between(startMs, startMs + 10_000),
};

function stepsOn(groups: readonly string[]): fc.Arbitrary<StoreStep> {
  const key = fc
    .tuple(fc.constantFrom(...groups), fc.nat(2))
    .map(([group, number]) => `${prefixByGroup[group]}${number}`);
  const calls = storeCommands
    .filter(({ group }) => groups.includes(group) || !(group in prefixByGroup))
    .map((command) => {
      const isTyped = command.group in prefixByGroup;
      const overrides = isTyped ? expiries : { ...expiries, key: weighted([5, key], [1, anyKey]) };
      const weight = command.name.startsWith('flush')
        ? 1
        : command.flags.includes('write')
          ? 12
          : 4;
      return { weight, arbitrary: callsOf(command, [1, 2, 3], overrides) };
    });
  const plain = weighted<Words>(
    [12, fc.oneof(...calls)],
    [1, fc.tuple(fc.constant('pexpire'), key, expiries.milliseconds)],
  );
  const words = weighted<Words>(
    [20, plain],
    [2, plain.map((call) => ['eval', callScript, '0', ...call])],
    [1, plain.map((call) => ['evalsha', sha1Hex(latin1Bytes(callScript)), '0', ...call])],
    [1, fc.constantFrom(...scripts, ...chunks).map((script) => ['eval', script, '0'])],
  );
  const commands = fc.array(plain, { minLength: 1, maxLength: 6, size: 'max' });
  const step = (kind: StoreStep['kind'], fields: object = {}) =>
    fc.record({ kind: fc.constant(kind), ...fields }) as fc.Arbitrary<StoreStep>;
  const [count, bytes] = [fc.constantFrom(3, 12, 40, 150, 600), fc.constantFrom(0, 0, 60, 1_100)];
  const skewMs = fc.constantFrom(0, 0, 5_000, -5_000);
  return weighted(
    [60, step('run', { words })],
    [3, step('multi', { commands })],
    [1, step('batch', { commands })],
    [5, step('rollback', { commands })],
    [5, step('ceiling', { words, slackBytes: fc.constantFrom(0, 8, 100, 3_000) })],
    [5, step('fill', { key, count, bytes })],
    [4, step('wait', { ms: fc.oneof(fc.nat(50), fc.nat(1_500)) })],
    [2, step('move', { bytesMax: fc.constantFrom(1, 3_000, 256 * 1_024), skewMs })],
    [2, step('freeze')],
    [2, step('restore')],
  );
}

export function storeSchedules(): fc.Arbitrary<Schedule<StoreStep>> {
  const groups = Object.keys(prefixByGroup);
  const swarms = [...groups.map((group) => [group]), ['set', 'sorted-set'], groups];
  const stepLists = swarms.map((swarm) =>
    fc.array(stepsOn(swarm), { minLength: 60, maxLength: 160, size: 'max' }),
  );
  return fc.noBias(fc.oneof(...stepLists)).map((steps) => ({
    ...benign(1, steps.length),
    load: steps.map((command, at) => ({ at, client: 0, command })),
  }));
}
