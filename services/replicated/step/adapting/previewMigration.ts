/**
 * Predicts what a migration will store, for a reader that needs the new shape before then.
 *
 * `migrate` may use the clock and random values, and only the leader's run counts. So a preview
 * runs it more than once, at different times, and keeps the values on which all runs agree. A field
 * that varies is absent, and a state value that varies stays as it is stored.
 *
 * Limit: runs can agree by chance, if a random choice nearly always has the same result.
 */
import type { Packed } from '../../model/packing/pack.js';
import type { PackedMachineState, PackedState } from '../../model/packing/packedState.js';
import { patchesFor } from '../../sandbox/patches.js';
import { patchSandbox, saveSandbox } from '../../sandbox/sandbox.js';

/** A day, an hour, a minute, a second and a millisecond, so that each part of a time differs. */
const laterMs = 90_061_001;
/** The runs of a migration that calls `Math.random`, which may only toss a coin. */
const runsMax = 20;

/** `migrate` converts a fresh copy of `stored`, at the given time after now. */
export function previewMigration(
  stored: PackedState,
  migrate: (offsetMs: number) => PackedState,
): PackedState {
  let runCount = 2;
  const { random } = Math;
  const watchedRandom = (): number => {
    runCount = runsMax;
    return random();
  };
  const restore = saveSandbox();
  patchSandbox(patchesFor(Math, { random: watchedRandom }));
  try {
    let state = migrate(0);
    for (let run = 1; run < runCount; run++) state = commonState(state, migrate(laterMs), stored);
    return state;
  } finally {
    restore();
  }
}

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

function commonState(a: PackedState, b: PackedState, stored: PackedState): PackedState {
  if (isSame(a, b)) return a;
  // A migration keeps the number and the order of the actors.
  const actors = a.actors?.map((actor, position) => {
    const [other, old] = [b.actors![position]!, stored.actors![position]!];
    return actor.state === undefined
      ? { ...actor, snapshot: commonPart(actor.snapshot, other.snapshot) ?? {} }
      : { ...actor, state: commonMachine(actor.state, other.state!, old.state!) };
  });
  return { ...commonMachine(a, b, stored), ...(actors && { actors }) };
}

function commonMachine(
  a: PackedMachineState,
  b: PackedMachineState,
  stored: PackedMachineState,
): PackedMachineState {
  const { status, value } = a.status === b.status && isSame(a.value, b.value) ? a : stored;
  return { context: {}, ...(commonPart(a, b) as object), status, value };
}

/** Omits the fields that differ. An incomplete list, date or map is omitted too. */
function commonPart(a: any, b: any): Packed | undefined {
  if (Object(a) !== a || Object(b) !== b) return a === b ? a : undefined;
  if (Array.isArray(a) !== Array.isArray(b)) return undefined;
  if (Array.isArray(a)) {
    const items = a.map((item, position) => commonPart(item, b[position]));
    return a.length === b.length && !items.includes(undefined) ? (items as Packed) : undefined;
  }
  const keys = Object.keys(a);
  const fields = keys
    .map((key) => [key, Object.hasOwn(b, key) ? commonPart(a[key], b[key]) : undefined] as const)
    .filter(([, value]) => value !== undefined);
  const isTag = (names: readonly string[]) => names.length === 1 && names[0]!.startsWith('$');
  const isWhole = isTag(keys) === isTag(fields.map(([key]) => key));
  return isWhole ? (Object.fromEntries(fields) as Packed) : undefined;
}
