/**
 * The workload of the search `sessions` that uses `serveMachines`, `connect` and `startWorker`, on
 * real folders. Servers restart, lose their folder, or are started wrongly.
 */
import { renameSync } from 'node:fs';
import { createActor, waitFor } from 'xstate';
import { bootstrapServer, createServer } from '../../../../actors/server.js';
import { directoryStore } from '../../../../actors/store/nodeDirectoryStore.js';
import { tcpTransport } from '../../../../actors/transport/tcp/nodeTcpTransport.js';
import { hasMachinesMarker } from '../../../../services/platform/host/nodeDataFolder.js';
import type { Client } from '../../../../services/replicated/clientTypes.js';
import { openClient } from '../../../../services/replicated/server/client/nodeOpenClient.js';
import { startWorker } from '../../../../services/replicated/server/client/nodeWorker.js';
import type {
  MachineServer,
  ServeMachinesOptions,
} from '../../../../services/replicated/server/machineServer.js';
import { startMachineServer } from '../../../../services/replicated/server/nodeMachineServer.js';
import { assertNothingLingers } from '../../../../testSupport/runs/nodeLeftovers.js';
import { patient } from '../../../../testSupport/runs/programChecks.js';
import { addressOf, clusterName } from '../../../../testSupport/virtualNode/networks.js';
import { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';
import { ledger } from '../embeddedServers/ledger.js';
import { Journals, jobMs } from './journals.js';

const ignore = (): void => {};
const inputLaw = 'Invalid Input Changes Nothing';

/** Plays one run. Returns a description of what went wrong, if anything did. */
export function playHosts(seed: number): Promise<string | undefined> {
  const node = new VirtualNode(seed);
  return node.run(() => new HostRun(node).play());
}

class HostRun {
  readonly #node: VirtualNode;
  readonly #journals: Journals;
  readonly #ids: readonly string[];
  readonly #groups: number;
  readonly #servers = new Map<string, MachineServer>();
  #client!: Client;

  constructor(node: VirtualNode) {
    this.#node = node;
    this.#journals = new Journals(node);
    this.#ids = node.dice.oneIn(4) ? ['s1', 's2'] : ['s1'];
    this.#groups = this.#ids.length === 1 && node.dice.oneIn(3) ? 2 : 1;
  }

  async play(): Promise<void> {
    const [node, journals, { dice }] = [this.#node, this.#journals, this.#node];
    await this.#startWrongly();
    for (const id of this.#ids) await this.#start(id, { bootstrap: true, groups: this.#groups });
    const address = dice.pick([addressOf('s1'), ` s1=${addressOf('s1')},`]);
    const cluster = dice.pick([clusterName, undefined]);
    this.#client = await openClient(address, { cluster, watchesMax: dice.pick([1, 4_096]) });
    const steps: ((id: string) => Promise<void>)[] = [
      (id) => this.#restart(id),
      (id) => this.#moveFolder(id),
      (id) => this.#drain(id),
      () => this.#watch(),
      (id) => node.checkRejects('Own Folder', this.#start(id), /^RAFT_STORE_LOCKED/u),
      () => node.checkRejects(inputLaw, openClient(address, { cluster: 'other' }), /other/u),
    ];
    const connection = () => dice.pick([this.#client, ...this.#servers.values()]);
    for (const step of dice.subset(2, 3, steps)) {
      await journals.write(connection());
      await step(dice.pick(this.#ids));
      await journals.verify(connection());
    }
    const { total } = await this.#client.count({ machine: 'journal' });
    node.checkEqual('Queries Match the Model', 'the count', total, journals.expected.size);
    await assertNothingLingers(node.clock, () => [this.#client.connections!()]);
    await this.#client.stop();
    for (const id of this.#ids) await this.#stop(id);
    await node.checkRejects(inputLaw, openClient(address, { timeoutMs: 90 }), /^RAFT_TIMEOUT/u);
  }

  async #start(id: string, more: Partial<ServeMachinesOptions> = {}): Promise<void> {
    const servers = Object.fromEntries(this.#ids.map((it) => [it, addressOf(it)]));
    const options = { id, cluster: clusterName, servers, folder: this.#node.pathOf(id), ...more };
    this.#servers.set(id, await startMachineServer(this.#journals.build(0), options));
  }

  async #stop(id: string): Promise<void> {
    const server = this.#servers.get(id)!;
    await Promise.all([server.stop(), server.stopped]);
    await this.#node.checkRejects('Clean Stop', this.#journals.write(server), /STOPPED notDone/u);
  }

  async #startWrongly(): Promise<void> {
    const node = this.#node;
    if (node.dice.oneIn(4)) return this.#useOtherProgram();
    const [mistake, message] = node.dice.pick<[object, RegExp]>([
      [{}, /^RAFT_NOT_FOUNDED.*bootstrap: true/u],
      [{ bootstrap: true, id: 's9' }, /s9 is not listed/u],
      [{ bootstrap: true, groups: node.dice.pick([0, 1.5, 1e6]) }, /groups: /u],
    ]);
    await node.checkRejects(inputLaw, this.#start('s1', mistake), message);
  }

  /** Machines must not take over the folder of another state machine. */
  async #useOtherProgram(): Promise<void> {
    const [node, folder] = [this.#node, this.#node.pathOf('other')];
    const member = { id: 's1', cluster: clusterName, servers: { s1: addressOf('s1') } };
    await bootstrapServer({ ...member, store: directoryStore(folder) });
    const hasSnapshot = node.dice.oneIn(2);
    const server = createServer({
      ...member,
      ...(!hasSnapshot && { codec: { encode: () => Uint8Array.of(9), decode: () => ({ id: 1 }) } }),
      store: directoryStore(folder),
      transport: tcpTransport(),
      stateMachine: () => ledger(ignore, () => ignore),
    });
    await server.start();
    await server.execute({ id: 1 });
    if (hasSnapshot) await server.takeSnapshot();
    await server.stop();
    await node.checkRejects('Own Folder', this.#start('s1', { folder }), /not machines/u);
  }

  /** The calls of a client wait while its server is down. */
  async #restart(id: string): Promise<void> {
    const folder = this.#node.pathOf(id);
    const restart = async (): Promise<void> => {
      await this.#stop(id);
      await this.#start(id, this.#node.dice.pick([{}, { servers: undefined }]));
    };
    await Promise.all([this.#journals.write(this.#client), restart()]);
    this.#node.check(hasMachinesMarker(folder), 'Own Folder', 'the folder has no marker');
  }

  /** A server whose folder disappears must stop, because no restart would find its writes. */
  async #moveFolder(id: string): Promise<void> {
    const [node, server] = [this.#node, this.#servers.get(id)!];
    renameSync(node.pathOf(id), node.pathOf('moved'));
    await node.checkRejects('Own Folder', server.stopped, /moved/u);
    renameSync(node.pathOf('moved'), node.pathOf(id));
    await this.#start(id);
  }

  /** An activity runs once if its server or worker stops in order. */
  async #drain(id: string): Promise<void> {
    const [node, journals, client] = [this.#node, this.#journals, this.#client];
    const worker = node.dice.oneIn(2) ? startWorker(journals.machines, client) : undefined;
    // A move of its shard would repeat the activity.
    await Promise.all([worker?.ready, node.sleep(2_000 * (this.#groups - 1))]);
    await client.actor('job', 'k').start(patient);
    while (journals.attemptCount === 0) await node.sleep(jobMs / 4);
    await (worker?.stop() ?? this.#restart(id));
    while ((await client.list({ state: 'ended' })).instances.length === 0) await node.sleep(jobMs);
    node.checkEqual('Repeats Have Causes', 'the attempts', journals.attemptCount, 1);
  }

  async #watch(): Promise<void> {
    const [node, journals] = [this.#node, this.#journals];
    const keys = [...journals.expected.keys()];
    const watchers = keys.map((key) => createActor(this.#client.actor('journal', key)).start());
    await node.sleep(50);
    await journals.write(this.#client);
    for (const [n, watcher] of watchers.entries()) {
      const { length } = journals.expected.get(keys[n]!)!;
      await waitFor(watcher, ({ context }: any) => context.entries?.length === length);
      watcher.stop();
    }
  }
}
