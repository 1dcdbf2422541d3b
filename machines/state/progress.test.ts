/** Tests a follower's progress, and that its chart agrees with its functions. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createActor, createMachine, type EventFrom } from 'xstate';
import { type StateConfig, withoutOnePart } from '../../testSupport/charts/chartMutants.js';
import { logBase } from '../../testSupport/charts/script.js';
import { slow } from '../../testSupport/sampling.js';
import {
  afterAccepted,
  afterChunkSent,
  afterEntriesSent,
  afterRefused,
  heartbeatIndex,
  initialProgress,
  isCurrentRefusal,
  maySend,
  type Progress,
  progressMachine,
  startSnapshotting,
} from './progress.js';
import { defaultSettings } from './settings.js';

type ProgressEvent = EventFrom<typeof progressMachine>;

const index = fc.integer({ min: 0, max: 12 });

const events: fc.Arbitrary<ProgressEvent[]> = fc.array(
  fc.oneof(
    fc.record({
      type: fc.constant('sent' as const),
      lastIndex: index,
      bytes: fc.nat(100),
      nowMs: fc.nat(900),
    }),
    fc.record({ type: fc.constant('accepted' as const), matchIndex: index, nowMs: fc.nat(900) }),
    fc.record({ type: fc.constant('refused' as const), prevLogIndex: index, nextIndex: index }),
    fc.record({
      type: fc.constant('compacted' as const),
      base: index.map((baseIndex) => logBase(baseIndex, 1)),
      nowMs: fc.nat(900),
    }),
    fc.record({ type: fc.constant('chunkSent' as const), offset: index, nowMs: fc.nat(900) }),
  ),
  { maxLength: 30, size: 'max' },
);

/** Whether a leader never produces this event in this state, such as entries during a snapshot. */
function isImpossible({ state, matchIndex }: Progress, event: ProgressEvent): boolean {
  const isSnapshotting = state === 'snapshotting';
  if (event.type === 'sent') return isSnapshotting;
  if (event.type === 'chunkSent') return !isSnapshotting;
  return event.type === 'compacted' && event.base.index <= matchIndex;
}

/** Applies an event with the plain functions, as the leader does. */
function applyEvent(progress: Progress, event: ProgressEvent): Progress {
  if (event.type === 'sent')
    return afterEntriesSent(progress, event.lastIndex, event.bytes, event.nowMs);
  if (event.type === 'accepted') return afterAccepted(progress, event.matchIndex, event.nowMs);
  if (event.type === 'compacted') return startSnapshotting(progress, event.base, event.nowMs);
  if (event.type === 'chunkSent') return afterChunkSent(progress, event.offset, event.nowMs);
  if (!isCurrentRefusal(progress, event.prevLogIndex)) return progress;
  return afterRefused(progress, event.nextIndex);
}

/** Runs random events through both chart and functions. Returns the transitions seen. */
async function compareWithChart(machine: typeof progressMachine): Promise<readonly string[]> {
  const seen = new Set<string>();
  const check = (sequence: ProgressEvent[]) => {
    const actor = createActor(machine, { input: { nextIndex: 5 } }).start();
    let progress = initialProgress(5, 0);
    for (const event of sequence) {
      if (isImpossible(progress, event)) continue;
      const before = progress.state;
      progress = applyEvent(progress, event);
      actor.send(event);
      const { value, context } = actor.getSnapshot();
      expect(context.progress).toEqual(progress);
      expect(value).toBe(progress.state);
      seen.add(`${before} ${event.type} ${value}`);
    }
  };
  await fc.assert(fc.property(events, check), { seed: 1, numRuns: 300, endOnFailure: true });
  return [...seen].sort();
}

describe('progress', () => {
  it('behaves the same as a chart and as functions', slow, async () => {
    expect(await compareWithChart(progressMachine)).toEqual([
      'probing accepted replicating',
      'probing compacted snapshotting',
      'probing refused probing',
      'probing sent probing',
      'replicating accepted replicating',
      'replicating compacted snapshotting',
      'replicating refused probing',
      'replicating refused replicating',
      'replicating sent replicating',
      'snapshotting accepted replicating',
      'snapshotting accepted snapshotting',
      'snapshotting chunkSent snapshotting',
      'snapshotting compacted snapshotting',
      'snapshotting refused snapshotting',
    ]);
  });

  it('has no redundant part in its chart', async () => {
    const { config, implementations } = progressMachine;
    const mutants = [...withoutOnePart(config as unknown as StateConfig)];
    const survivors: typeof mutants = [];
    for (const mutant of mutants) {
      const chart = createMachine(mutant.rest as object, implementations as object);
      const seen = await compareWithChart(chart as unknown as typeof progressMachine).catch(
        () => [],
      );
      if (seen.length > 0) survivors.push(mutant);
    }
    expect(mutants.length).toBeGreaterThan(20);
    expect(survivors.map(({ lacks }) => lacks)).toEqual([]);
  });

  it(
    'keeps matchIndex monotonic and below nextIndex, and counts the bytes in flight',
    slow,
    async () => {
      const check = (sequence: ProgressEvent[]) => {
        let progress = initialProgress(5, 0);
        for (const event of sequence) {
          if (isImpossible(progress, event)) continue;
          const { matchIndex, nextIndex } = progress;
          // Sent entries start at `nextIndex`.
          if (event.type === 'sent') event.lastIndex += nextIndex;
          progress = applyEvent(progress, event);
          expect(progress.matchIndex).toBeGreaterThanOrEqual(matchIndex);
          expect(progress.nextIndex).toBeGreaterThan(progress.matchIndex);
          const bytes = progress.inFlight.reduce((sum, message) => sum + message.bytes, 0);
          expect(progress.bytesInFlight).toBe(bytes);
          expect(progress.installing !== undefined).toBe(progress.state === 'snapshotting');
        }
      };
      await fc.assert(fc.property(events, check), { seed: 1, numRuns: 300 });
    },
  );

  it('allows only one probe in flight', () => {
    const probed = afterEntriesSent(initialProgress(5, 0), 5, 10, 0);
    expect(maySend(initialProgress(5, 0), defaultSettings)).toBe(true);
    expect(maySend(probed, defaultSettings)).toBe(false);
    expect(maySend(afterAccepted(probed, 5, 0), defaultSettings)).toBe(true);
    expect(maySend(afterRefused(probed, 3), defaultSettings)).toBe(true);
  });

  it('limits the messages and bytes in flight', () => {
    const settings = { ...defaultSettings, messagesInFlightMax: 2, bytesInFlightMax: 100 };
    const replicating = afterAccepted(initialProgress(1, 0), 0, 0);
    expect(maySend(afterEntriesSent(replicating, 1, 99, 0), settings)).toBe(true);
    expect(maySend(afterEntriesSent(replicating, 1, 100, 0), settings)).toBe(false);
    expect(
      maySend(afterEntriesSent(afterEntriesSent(replicating, 1, 1, 0), 2, 1, 0), settings),
    ).toBe(false);
    expect(
      maySend(
        afterAccepted(afterEntriesSent(afterEntriesSent(replicating, 1, 1, 0), 2, 1, 0), 1, 0),
        settings,
      ),
    ).toBe(true);
  });

  it('starts by probing from the end of the leader’s log (Figure 2, nextIndex)', () => {
    expect(initialProgress(5, 0)).toMatchObject({ state: 'probing', matchIndex: 0, nextIndex: 5 });
  });

  it('starts with a recent contact time, but no acknowledged request', () => {
    const { contactMs, answeredSentMs } = initialProgress(5, 700);
    expect(contactMs).toBe(700);
    expect(answeredSentMs).toBe(Number.NEGATIVE_INFINITY);
  });

  it('pauses entries during a snapshot transfer, and resumes after it (§7)', () => {
    const replicating = afterEntriesSent(afterAccepted(initialProgress(5, 0), 4, 0), 5, 10, 0);
    const snapshotting = startSnapshotting(replicating, logBase(9, 2), 70);
    expect(snapshotting).toMatchObject({
      state: 'snapshotting',
      matchIndex: 4,
      nextIndex: 10,
      inFlight: [],
      bytesInFlight: 0,
      installing: { base: logBase(9, 2), offset: 0, sentMs: 70 },
    });
    expect(maySend(snapshotting, defaultSettings)).toBe(false);
    expect(maySend(afterAccepted(snapshotting, 8, 0), defaultSettings)).toBe(false);
    expect(afterAccepted(snapshotting, 9, 0)).toMatchObject({
      state: 'replicating',
      nextIndex: 10,
    });
    expect(afterAccepted(snapshotting, 11, 0)).toMatchObject({
      state: 'replicating',
      nextIndex: 12,
    });
  });

  it('anchors heartbeats at the last index sent, to detect lost messages', () => {
    const replicating = afterAccepted(initialProgress(5, 0), 4, 0);
    expect(heartbeatIndex(initialProgress(5, 0), 0, defaultSettings)).toBe(4);
    expect(heartbeatIndex(replicating, 0, defaultSettings)).toBe(4);
    expect(heartbeatIndex(afterEntriesSent(replicating, 7, 100, 0), 0, defaultSettings)).toBe(7);
  });

  it('anchors heartbeats at matchIndex while a large backlog is progressing', () => {
    const settings = { ...defaultSettings, bytesPerMessageMax: 100, electionTimeoutMinMs: 200 };
    const replicating = afterAccepted(initialProgress(5, 0), 4, 0);
    const smallBacklog = afterEntriesSent(replicating, 7, 100, 1_000);
    const largeBacklog = afterEntriesSent(smallBacklog, 8, 1, 1_100);
    expect(heartbeatIndex(smallBacklog, 1_100, settings)).toBe(7);
    expect(heartbeatIndex(largeBacklog, 1_199, settings)).toBe(4);
    expect(heartbeatIndex(largeBacklog, 1_200, settings)).toBe(8);
    expect(heartbeatIndex(afterAccepted(largeBacklog, 4, 1_200), 1_200, settings)).toBe(8);
    const later = afterEntriesSent(afterAccepted(largeBacklog, 5, 1_190), 9, 50, 1_190);
    expect(heartbeatIndex(later, 1_389, settings)).toBe(5);
    expect(heartbeatIndex(later, 1_390, settings)).toBe(9);
  });

  it('anchors heartbeats at index 0 during a snapshot transfer (§7)', () => {
    const snapshotting = startSnapshotting(initialProgress(5, 0), logBase(9, 2), 70);
    expect(heartbeatIndex(snapshotting, 70, defaultSettings)).toBe(0);
  });

  it('records the offset and send time of the chunk in flight', () => {
    const snapshotting = startSnapshotting(initialProgress(5, 0), logBase(9, 2), 70);
    expect(afterChunkSent(snapshotting, 300, 80)).toEqual({
      ...snapshotting,
      installing: { base: logBase(9, 2), offset: 300, sentMs: 80 },
    });
  });
});
