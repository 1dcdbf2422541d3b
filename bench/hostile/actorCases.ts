/** The hostile cases of replicated actors. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { AnyEventObject } from 'xstate';
import { createClient } from '../../actors/client/createClient.js';
import { tcpClientPort } from '../../actors/transport/tcp/nodeTcpClientPort.js';
import { actorCluster, hostileMachines } from './actorMachines.js';
import { ActorCluster } from './cappedCluster.js';
import { type HostileCase, outcomeOf } from './hostileCase.js';

/** How long the consequences of an event, such as activities and messages, are watched. */
const aftermathMs = 4_000;
const callOptions = { timeoutMs: 30_000 };

type MachineName = 'loan' | 'newsletter' | 'player' | 'bystander';

function actorCase(name: string, machine: MachineName, event: AnyEventObject): HostileCase {
  return {
    family: 'actors',
    name,
    createCluster: (folder, layout) => new ActorCluster(folder, layout),
    async run({ layout }, startMeasuring) {
      const port = tcpClientPort({ cluster: actorCluster, servers: layout.raftAddresses });
      const client = createClient({ port });
      const send = (target: MachineName, sent: AnyEventObject) =>
        hostileMachines.actor(client, target, 'ann').execute(sent, callOptions);
      try {
        await send('bystander', { type: 'ping' });
        await startMeasuring();
        const outcome = await outcomeOf(send(machine, event));
        for (let waitedMs = 0; waitedMs < aftermathMs; waitedMs += 200) {
          await Promise.all([send('bystander', { type: 'ping' }), sleep(200)]);
        }
        return outcome;
      } finally {
        await client.stop();
      }
    },
  };
}

export const actorCases: readonly HostileCase[] = [
  // The first slow step blocks the leader for longer than an election timeout. The next leader
  // interrupts the same step, and then hands over, which is a second election.
  { ...actorCase('an endless action', 'loan', { type: 'plan', cents: 0 }), electionsMax: 2 },
  actorCase('start 200 activities with 10 kB', 'newsletter', {
    type: 'send',
    html: 'x'.repeat(10_000),
  }),
  actorCase('two instances flood each other', 'player', { type: 'from bob' }),
];
