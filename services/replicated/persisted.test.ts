import { expect, it } from 'vitest';
import { assign, createActor, setup } from 'xstate';
import { createCluster } from '../../actors/cluster.js';
import { replicate } from './replicate.js';

const song = setup({
  types: {
    context: {} as { heard: ReadonlySet<string> },
    events: {} as { type: 'next' | 'off' | 'on' },
  },
  actions: {
    hear: assign({ heard: ({ context, event }) => new Set([...context.heard, event.type]) }),
  },
}).createMachine({
  context: { heard: new Set<string>() },
  initial: 'playing',
  states: {
    playing: {
      initial: 'intro',
      states: {
        intro: { on: { next: { target: 'chorus', actions: 'hear' } } },
        chorus: {},
        last: { type: 'history' },
      },
      on: { off: 'paused' },
    },
    paused: { on: { on: 'playing.last' } },
  },
});

it('a persisted snapshot restores with both the replicated logic and the plain machine', async () => {
  const machines = replicate({ song });
  await using cluster = await createCluster({ servers: 1, stateMachine: machines });
  const logic = machines.actor(cluster, 'song', 'k');
  for (const type of ['next', 'off'] as const) await logic.execute({ type });
  const snapshot = await logic.read();
  const kept = createActor(logic, { snapshot }).getPersistedSnapshot();
  const alone = createActor(song, { snapshot: kept as never }).start();
  expect(alone.getSnapshot()).toMatchObject({ status: 'active', value: 'paused' });
  alone.send({ type: 'on' });
  expect(alone.getSnapshot().value).toEqual({ playing: 'chorus' });
  expect(alone.getSnapshot().context.heard).toEqual(new Set(['next']));
  for (const snapshot of [kept, JSON.parse(JSON.stringify(kept))]) {
    const again = createActor(logic, { snapshot }).getSnapshot();
    expect(again).toMatchObject({ status: 'active', value: 'paused' });
    expect(again.context.heard).toEqual(new Set(['next']));
  }
});
