/**
 * One server fails, sometimes just after a change of leader. Calls, watchers, messages and
 * activities must soon go on. Clients, workers and groups use the shipped client.
 *
 * The limit leaves room for lost pre-votes, but not for a client's timeout of 2 s. Raft does not
 * bound the number of split votes, so each further term extends it.
 */
import { createActor, waitFor } from 'xstate';
import type { Fault } from '../../../../../../sim/faults/fault.js';
import { probeMachines } from '../../../../../../testSupport/actorProbes/failoverProbe.js';
import { check, patient } from '../../../../../../testSupport/runs/programChecks.js';
import { spawnWorker, type Workload, type World } from '../../world.js';

const law = 'Work Goes On After One Fault';
const waitMsMax = 1_500;
/** A fault outlasts that limit, so that its end does not hide a long wait. */
const faultMs = 2_500;

/** Returns the faults that make up one failure of a server. */
function drawFailure({ dice }: World, server: number, serverCount: number): Fault[] {
  const kind = dice.pick(['kill', 'pause', 'pause', 'isolate', 'cutFromPeers'] as const);
  if (kind !== 'cutFromPeers') return [{ kind, server }];
  return Array.from({ length: serverCount }, (_, peer) => ({ kind: 'isolate', server, peer }));
}

export function failoverWorkload(): Workload {
  let [isOver, failure, longest] = [false, '', { ms: 0, type: '' }];

  /** Sends events, and waits until another client sees the effect of each. */
  async function keepProbing(world: World, type: string): Promise<void> {
    const { cluster, dice, sleep } = world;
    const [machines, to] = [world.codeOf(0), `${type} ${dice.between(0, 999)}`];
    const sender = machines.actor(cluster.connect(), 'probe', type === 'message' ? 'sender' : to);
    await machines.actor(world.connection, 'probe', to).start();
    const watcher = createActor(machines.actor(cluster.connect(), 'probe', to)).start();
    const event = { type, to };
    const pauseMs = dice.pick([10, 60, 400]);
    for (let sentCount = 1; ; sentCount++) {
      const startMs = cluster.clock.monotonicMs();
      await sender.execute(event, patient);
      await waitFor(watcher, ({ context }) => context?.count === sentCount);
      const ms = Math.round(cluster.clock.monotonicMs() - startMs);
      if (failure !== '' && ms > longest.ms) longest = { ms, type };
      if (isOver) return void watcher.stop();
      await sleep(pauseMs);
    }
  }

  async function failOneServer(world: World): Promise<void> {
    const { cluster, dice, sleep } = world;
    const worker = await spawnWorker(world, world.codeOf(0), {});
    const probes = Promise.all(['call', 'message', 'activity'].map((it) => keepProbing(world, it)));
    const group = dice.pick(cluster.groups);
    const processes = cluster.processesOf(group);
    await Promise.race([probes, sleep(dice.between(1_000, 1_500))]);
    if (dice.oneIn(2)) {
      const kind = dice.pick(['transfer', 'crash', 'pause'] as const);
      if (kind === 'transfer') cluster.transfer(group, dice.pick(processes));
      else await cluster.restart(cluster.leaderOf(group).process, faultMs, kind);
      await sleep(dice.between(50, 500));
    }
    // A new leader warns of slow steps until it has sealed the entries that it inherits.
    const readTerms = (): number[] => cluster.groups.map((name) => cluster.leaderOf(name).term);
    let terms: number[] = [];
    while (terms.join() !== readTerms().join()) {
      terms = readTerms();
      await sleep(100);
    }
    const victim = dice.oneIn(2) ? dice.pick(processes) : cluster.leaderOf(group).process;
    const faults = drawFailure(world, processes.indexOf(victim), processes.length);
    failure = `${faults[0]!.kind} of process ${victim}`;
    world.reach(
      victim === cluster.leaderOf(group).process ? 'a leader failed' : 'a follower failed',
    );
    const healed = cluster.inject(
      faults.map((fault) => ({ at: 0, dur: faultMs, group, fault })),
      faultMs,
    );
    await sleep(waitMsMax / 2);
    isOver = true;
    await probes;
    const elections = readTerms().map((term, n) => term - terms[n]!);
    const limitMs = waitMsMax * Math.max(1, ...elections);
    check(longest.ms <= limitMs, `after the ${failure}, one ${longest.type} took ${longest.ms} ms`);
    await healed;
    await worker.stop();
  }

  return {
    code: probeMachines,
    usesShippedClient: true,
    programs: { [law]: failOneServer },
  };
}
