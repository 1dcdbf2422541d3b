/** Replicates, tests and draws a machine with the installed XState. */
import { createCluster, replicate } from 'raftchart';
import { chartOf, toMermaid } from 'raftchart/diagram';
import { testPaths } from 'raftchart/testing';
import { createActor, createMachine, waitFor } from 'xstate';

const gate = createMachine({
  initial: 'locked',
  states: { locked: { on: { coin: 'open' } }, open: { after: { 50: 'locked' } } },
});
const machines = replicate({ gate });
const cluster = await createCluster({ servers: 3, stateMachine: machines });
const logic = machines.actor(cluster, 'gate', 'north');
await logic.execute({ type: 'coin' });
const actor = createActor(logic).start();
await waitFor(actor, ({ value }) => value === 'locked', { timeout: 30_000 });
await cluster.stop();
await testPaths(gate, { events: () => [{ type: 'coin' }], sut: () => ({ send() {}, check() {} }) });
if (!toMermaid(chartOf(gate)).includes('after 50 ms')) throw new Error('not drawn');
