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

it('a persisted snapshot restores with the replicated logic and the plain machine', async () => {
  const machines = replicate({ song });
  await using cluster = await createCluster({ servers: 1, stateMachine: machines });
  const logic = machines.actor(cluster, 'song', 'k');
  for (const type of ['next', 'off'] as const) await logic.execute({ type });
  const snapshot = await logic.read();
  const persisted = createActor(logic, { snapshot }).getPersistedSnapshot();
  const plainActor = createActor(song, { snapshot: persisted as never }).start();
  expect(plainActor.getSnapshot()).toMatchObject({ status: 'active', value: 'paused' });
  plainActor.send({ type: 'on' });
  expect(plainActor.getSnapshot().value).toEqual({ playing: 'chorus' });
  expect(plainActor.getSnapshot().context.heard).toEqual(new Set(['next']));
  for (const snapshot of [persisted, JSON.parse(JSON.stringify(persisted))]) {
    const restored = createActor(logic, { snapshot }).getSnapshot();
    expect(restored).toMatchObject({ status: 'active', value: 'paused' });
    expect(restored.context.heard).toEqual(new Set(['next']));
  }
});
