/** Defines the XState machine of the `instances` benchmark, and the closed-loop load for it. */
import type * as XState from 'xstate';

export const eventsInFlight = 256;
const instanceCount = 1_024;
const burstLength = 2_048;

export type LoadKind = 'concurrent' | 'sequential' | 'bursts';

export interface LoadResult {
  readonly events: number;
  readonly ms: number;
}

/**
 * Creates the benchmark's machine, using the XState module of the release under test. Every event
 * changes both the state and the context.
 */
export function createTurnstile({ assign, createMachine }: typeof XState): XState.AnyStateMachine {
  const actions = assign({ turns: ({ context }) => (context.turns as number) + 1 });
  return createMachine({
    context: { turns: 0 },
    initial: 'locked',
    states: {
      locked: { on: { turn: { target: 'unlocked', actions } } },
      unlocked: { on: { turn: { target: 'locked', actions } } },
    },
  });
}

/** Calls `step` in concurrent loops until time is up. `step` returns how many events it sent. */
export async function runConcurrentLoops(
  loopCount: number,
  durationMs: number,
  step: () => Promise<number> | number,
): Promise<LoadResult> {
  const startMs = performance.now();
  let events = 0;
  const loop = async () => {
    while (performance.now() - startMs < durationMs) {
      const count = await step();
      events += count;
    }
  };
  await Promise.all(Array.from({ length: loopCount }, loop));
  return { events, ms: performance.now() - startMs };
}

/** Returns a function that cycles through the benchmark's instances, one per call. */
export function roundRobin<T>(create: (key: string) => T): () => T {
  const items = Array.from({ length: instanceCount }, (_, index) => create(`gate${index}`));
  let position = 0;
  return () => items[position++ % instanceCount]!;
}

/** Sends bursts of events to one actor. After each burst, waits until the actor has applied it. */
export async function sendBursts(
  { createActor, waitFor }: typeof XState,
  logic: XState.AnyActorLogic,
  durationMs: number,
): Promise<LoadResult> {
  const actor = createActor(logic).start();
  let sentCount = 0;
  const result = await runConcurrentLoops(1, durationMs, async () => {
    for (let count = 0; count < burstLength; count++) actor.send({ type: 'turn' });
    sentCount += burstLength;
    await waitFor(actor, ({ context }) => context.turns === sentCount);
    return burstLength;
  });
  actor.stop();
  return result;
}
