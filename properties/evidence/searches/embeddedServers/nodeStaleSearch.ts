/**
 * The workload of the search `sessions` in which a worker and a watcher are connected to a server
 * that responds, but whose state is stale. A seed determines a run.
 */
import { filter } from 'rxjs';
import { createActor, createMachine } from 'xstate';
import { createClient } from '../../../../actors/client/createClient.js';
import { bootstrapServer, createServer, type Server } from '../../../../actors/server.js';
import type { LogStore } from '../../../../actors/store/logStore.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { tcpClientPort } from '../../../../actors/transport/tcp/nodeTcpClientPort.js';
import { tcpTransport } from '../../../../actors/transport/tcp/nodeTcpTransport.js';
import type { Message } from '../../../../machines/state/messages.js';
import { interrupterOption, replicate } from '../../../../services/replicated/replicate.js';
import { startWorker } from '../../../../services/replicated/server/client/nodeWorker.js';
import { activity } from '../../../../services/replicated/step/activity.js';
import { serverRandom } from '../../../../sim/random.js';
import { SimulatedInterrupter } from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { patient } from '../../../../testSupport/runs/programChecks.js';
import { addressOf, clusterName } from '../../../../testSupport/virtualNode/networks.js';
import { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';

const law = 'Watchers Leave Stale Servers';
const [leaderId, ...followerIds] = ['s1', 's2', 's3'] as const;
const addresses = Object.fromEntries([leaderId, ...followerIds].map((id) => [id, addressOf(id)]));
/** With two entries for each event, a replay takes 8 s. */
const [eventCount, replayMsPerEntry] = [100, 40];
/** How long each fault may delay the worker and the watcher, in ms. */
const delaysMsMax = { replay: 4_500, 'missing entries': 5_000, partition: 9_000 } as const;
type Fault = keyof typeof delaysMsMax;

const work = activity(async () => {}, { workerOnly: true });
const job = createMachine({
  initial: 'idle',
  states: {
    idle: { on: { go: 'busy', other: {} } },
    busy: { invoke: { src: work, onDone: 'done' } },
    done: {},
  },
});

/** Plays one run. Returns a description of what went wrong, if anything did. */
export function playStaleServer(seed: number, fault?: Fault): Promise<string | undefined> {
  const run = new StaleRun(seed);
  return run.run(() => run.play(fault ?? run.dice.pick(Object.keys(delaysMsMax) as Fault[])));
}

class StaleRun extends VirtualNode {
  readonly #machines = replicate({ job }, {
    [interrupterOption]: () => new SimulatedInterrupter(),
    stepTimeoutMs: Infinity,
  } as object);
  readonly #servers = new Map<string, Server<any, any, any, any>>();
  readonly #stores = new Map<string, LogStore>();
  #isLost: (to: string, message: Message) => boolean = () => false;

  async play(fault: Fault): Promise<void> {
    const { dice, clock } = this;
    for (const id of Object.keys(addresses)) await this.#start(id, 0);
    const instance = this.#machines.actor(this.#servers.get(leaderId)!, 'job', 'a');
    await instance.start(patient);
    if (fault === 'replay') {
      for (let n = 0; n < eventCount; n++) await instance.execute({ type: 'other' }, patient);
      for (const id of followerIds) await this.#servers.get(id)!.stop();
      await this.sleep(dice.between(0, 2_000));
      for (const id of followerIds) await this.#start(id, replayMsPerEntry);
    }
    const staleId = dice.pick(followerIds);
    const [working, watching] = [this.#connect(staleId), this.#connect(staleId)];
    const worker = startWorker(this.#machines, working, { log: () => {} });
    const watcher = createActor(this.#machines.actor(watching, 'job', 'a')).start();
    await worker.ready;
    await this.sleep(dice.between(100, 1_000));
    if (fault === 'partition') this.#isLost = (to, { from }) => [to, from].includes(staleId);
    if (fault === 'missing entries')
      this.#isLost = (to, it) => to === staleId && 'entries' in it && it.entries.length > 0;

    await instance.execute({ type: 'go' }, patient);
    const startMs = clock.monotonicMs();
    const waitedMs = () => Math.round(clock.monotonicMs() - startMs);
    const states = {
      worker: async () => (await instance.read(patient)).value,
      watcher: async () => watcher.getSnapshot().value,
    };
    for (const [name, stateOf] of Object.entries(states)) {
      while ((await stateOf()) !== 'done' && waitedMs() < 12_000) await this.sleep(100);
      const problem = `${fault}: the ${name} waited for ${waitedMs()} ms`;
      this.check(waitedMs() <= delaysMsMax[fault], law, problem);
    }
    watcher.stop();
    await worker.stop();
    for (const it of [working, watching, ...this.#servers.values()]) await it.stop();
    await this.sleep(1_000);
  }

  #connect(id: string) {
    const port = tcpClientPort({ cluster: clusterName, servers: [addressOf(id)] });
    return createClient<any, any, any, any>({ port, clock: this.clock });
  }

  /** Starts a server with a processor of its own, which takes `entryMs` for each entry. */
  async #start(id: string, entryMs: number): Promise<void> {
    const time = this.clock;
    let busyUntilMs = 0;
    const busyMs = () => Math.max(0, busyUntilMs - time.monotonicMs());
    const clock: Clock = {
      ...time,
      monotonicMs: () => time.monotonicMs() + busyMs(),
      defer: (run) => {
        if (busyMs() > 0) time.schedule(busyMs(), run);
        else time.defer(run);
      },
    };
    const store = this.#stores.get(id) ?? memoryStore({ defer: (run) => time.defer(run) });
    const random = serverRandom(this.dice.between(0, 2 ** 30), 0);
    const member = { id, cluster: clusterName, servers: addresses, store, random };
    if (!this.#stores.has(id)) await bootstrapServer(member);
    this.#stores.set(id, store);
    const server = createServer({
      ...member,
      clock,
      transport: tcpTransport(),
      stateMachine: this.#machines,
      // No other server may win an election.
      link: (rpcs$) =>
        rpcs$.pipe(
          filter(({ message }) => id === leaderId || !message.type.endsWith('VoteRequest')),
          filter(({ to, message }) => !this.#isLost(to, message)),
        ),
    });
    server.applied$.subscribe(() => (busyUntilMs = clock.monotonicMs() + entryMs));
    this.#servers.set(id, server);
    await server.start();
  }
}
