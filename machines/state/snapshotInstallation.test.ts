/**
 * Tests the receiving side of InstallSnapshot (§7), and that its chart agrees with its functions.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createActor, createMachine, type EventFrom } from 'xstate';
import { type StateConfig, withoutOnePart } from '../../testSupport/charts/chartMutants.js';
import { installSnapshot, logBase } from '../../testSupport/charts/script.js';
import { slow } from '../../testSupport/sampling.js';
import {
  afterChunkAccepted,
  afterChunkStored,
  expectedOffset,
  type Installation,
  installationMachine,
  isChunkWanted,
  isStoring,
  isWritingSnapshot,
} from './snapshotInstallation.js';

type InstallationEvent = EventFrom<typeof installationMachine>;

/** Returns chunk number `position` of a snapshot whose chunks have ten bytes. */
function chunk(
  term: number,
  index: number,
  position: number,
  isLast: boolean,
): Extract<InstallationEvent, { type: 'chunk' }> {
  const message = installSnapshot({ from: `S${term}`, term, index, offset: position * 10, isLast });
  return { ...message, type: 'chunk' };
}

/** Few distinct terms and indexes, so that most events refer to the current installation. */
const term = fc.constantFrom(2, 2, 2, 3);
const index = fc.constantFrom(9, 9, 9, 12);
const position = fc.nat(3);

const events: fc.Arbitrary<InstallationEvent[]> = fc.array(
  fc.oneof(
    {
      weight: 4,
      arbitrary: fc.tuple(term, index, position, fc.boolean()).map((args) => chunk(...args)),
    },
    {
      weight: 3,
      arbitrary: fc.record({
        type: fc.constant('chunkStored' as const),
        base: index.map((baseIndex) => logBase(baseIndex, 1)),
        offset: position.map((count) => count * 10),
      }),
    },
    { weight: 1, arbitrary: fc.constant({ type: 'snapshotStored' as const }) },
    { weight: 1, arbitrary: fc.constant({ type: 'snapshotFailed' as const }) },
  ),
  { maxLength: 30, size: 'max' },
);

/** Applies an event with the plain functions, as the server does. */
function applyEvent(before: Installation | undefined, event: InstallationEvent) {
  if (event.type === 'chunk')
    return isChunkWanted(before, event) ? afterChunkAccepted(event) : before;
  if (event.type === 'chunkStored') {
    return isStoring(before, event.base, event.offset) ? afterChunkStored(before) : before;
  }
  if (event.type === 'snapshotStored') return before?.state === 'completing' ? undefined : before;
  return before?.state === 'waiting' ? before : undefined;
}

/** Runs random events through both chart and functions. Returns the transitions seen. */
async function compareWithChart(machine: typeof installationMachine): Promise<readonly string[]> {
  const seen = new Set<string>();
  const check = (sequence: InstallationEvent[]) => {
    const actor = createActor(machine).start();
    let installation: Installation | undefined;
    for (const event of sequence) {
      const before = installation?.state ?? 'idle';
      installation = applyEvent(installation, event);
      actor.send(event);
      const { value, context } = actor.getSnapshot();
      expect(context.installation).toEqual(installation);
      expect(value).toBe(installation?.state ?? 'idle');
      seen.add(`${before} ${event.type} ${value}`);
    }
  };
  await fc.assert(fc.property(events, check), { seed: 1, numRuns: 300, endOnFailure: true });
  return [...seen].sort();
}

describe('installation', () => {
  it('behaves the same as a chart and as functions', slow, async () => {
    expect(await compareWithChart(installationMachine)).toEqual([
      'completing chunk completing',
      'completing chunk storing',
      'completing chunkStored completing',
      'completing snapshotFailed idle',
      'completing snapshotStored idle',
      'idle chunk completing',
      'idle chunk idle',
      'idle chunk storing',
      'idle chunkStored idle',
      'idle snapshotFailed idle',
      'idle snapshotStored idle',
      'storing chunk completing',
      'storing chunk storing',
      'storing chunkStored storing',
      'storing chunkStored waiting',
      'storing snapshotFailed idle',
      'storing snapshotStored storing',
      'waiting chunk completing',
      'waiting chunk storing',
      'waiting chunk waiting',
      'waiting chunkStored waiting',
      'waiting snapshotFailed waiting',
      'waiting snapshotStored waiting',
    ]);
  });

  it('has no redundant part in its chart', slow, async () => {
    const { config, implementations } = installationMachine;
    const mutants = [...withoutOnePart(config as unknown as StateConfig)];
    const survivors: typeof mutants = [];
    for (const mutant of mutants) {
      const chart = createMachine(mutant.rest as object, implementations as object);
      const seen = await compareWithChart(chart as unknown as typeof installationMachine).catch(
        () => [],
      );
      if (seen.length > 0) survivors.push(mutant);
    }
    expect(mutants.length).toBeGreaterThan(30);
    // Removing the target of a self-transition without entry or exit actions changes nothing.
    const loops = [
      'storing: chunk line 2, target storing',
      'completing: chunk line 1, target completing',
    ];
    expect(survivors.map(({ lacks }) => lacks)).toEqual(loops);
  });

  it('never accepts a chunk that leaves a gap or belongs to an older snapshot', async () => {
    const check = (sequence: InstallationEvent[]) => {
      let installation: Installation | undefined;
      for (const event of sequence) {
        const before = installation;
        installation = applyEvent(installation, event);
        if (event.type !== 'chunk' || installation === before) continue;
        if (event.offset > 0) expect(event.offset).toBe(before!.offset);
        if (before === undefined) continue;
        expect(installation!.term).toBeGreaterThanOrEqual(before.term);
        if (installation!.term > before.term) continue;
        expect(installation!.base.index).toBeGreaterThanOrEqual(before.base.index);
      }
    };
    await fc.assert(fc.property(events, check), { seed: 1, numRuns: 300 });
  });

  it('records the leader, snapshot and end offset of an accepted chunk', () => {
    expect(afterChunkAccepted(chunk(2, 9, 1, false))).toEqual({
      leaderId: 'S2',
      term: 2,
      base: logBase(9, 1),
      state: 'storing',
      offset: 20,
    });
    expect(afterChunkAccepted(chunk(2, 9, 1, true)).state).toBe('completing');
  });

  it('expects offset 0 for an unknown snapshot, and otherwise the next offset', () => {
    const taken = afterChunkAccepted(chunk(2, 9, 0, false));
    expect(expectedOffset(undefined, chunk(2, 9, 3, false))).toBe(0);
    expect(expectedOffset(afterChunkStored(taken), chunk(2, 9, 3, false))).toBe(10);
    expect(expectedOffset(taken, chunk(2, 12, 3, false))).toBe(0);
    expect(expectedOffset(taken, chunk(3, 9, 3, false))).toBe(0);
  });

  it('expects no offset while a chunk is being written', () => {
    for (const isLast of [false, true]) {
      const taken = afterChunkAccepted(chunk(2, 9, 0, isLast));
      expect(expectedOffset(taken, chunk(2, 9, 0, isLast))).toBeUndefined();
      expect(expectedOffset(taken, chunk(2, 9, 1, isLast))).toBeUndefined();
    }
  });

  it('reports a write in progress only for the matching snapshot', () => {
    const taken = afterChunkAccepted(chunk(2, 9, 0, false));
    const last = afterChunkAccepted(chunk(2, 9, 0, true));
    for (const installation of [taken, last]) {
      expect(isWritingSnapshot(installation, logBase(9, 1))).toBe(true);
      expect(isWritingSnapshot(installation, logBase(9, 2))).toBe(false);
      expect(isWritingSnapshot(installation, logBase(12, 1))).toBe(false);
    }
    expect(isWritingSnapshot(afterChunkStored(taken), logBase(9, 1))).toBe(false);
    expect(isWritingSnapshot(undefined, logBase(9, 1))).toBe(false);
  });
});
