/** The administration and the faults of `serverSearch.ts`. One action runs at a time. */

import type { MembersChange } from '../../../../actors/membersFormat.js';
import { RaftError } from '../../../../actors/raftError.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { addressOf } from '../../../../testSupport/virtualNode/networks.js';
import type { EmbeddedCluster, LedgerServer } from './embeddedCluster.js';
import { ioError } from './snapshotFaults.js';

const actions = [
  ...(['transfer', 'transfer', 'snapshot', 'add', 'remove', 'replace', 'move'] as const),
  ...(['ifIndex', 'invalid', 'foreign', 'abortChange', 'fault', 'fault', 'fault'] as const),
];
type Action = (typeof actions)[number];

export function drawActions(seed: number): readonly Action[] {
  const dice = new Dice(seed + 2);
  return dice.list(3, 6, () => dice.pick(actions));
}

const law = 'Honest Administration';

export class Operator {
  /** The ids of the members, according to the outcomes of the changes. */
  members: readonly ServerId[];
  readonly #cluster: EmbeddedCluster;

  constructor(cluster: EmbeddedCluster) {
    this.#cluster = cluster;
    this.members = [...cluster.servers.keys()];
  }

  pickMember(): LedgerServer {
    const { servers, dice, leader } = this.#cluster;
    return (dice.oneIn(2) && leader) || servers.get(dice.pick(this.members))!;
  }

  /** Waits until every member has applied the leader's whole log, and all others have stopped. */
  async settle(): Promise<LedgerServer> {
    const cluster = this.#cluster;
    for (;;) {
      const { leader, running } = cluster;
      const status = leader?.status();
      const isSettled =
        status?.membersWanted.length === 0 &&
        status.transferTo === undefined &&
        running.every((server) => server.status().lastApplied === status.lastIndex) &&
        Object.values(status.followers).every(({ lagEntries }) => lagEntries === 0) &&
        running.length === status.members.length;
      if (isSettled) return leader!;
      await cluster.sleep(20);
    }
  }

  /** `sendRequests` is called in the tick of the action, just before it. */
  async perform(action: Action, sendRequests: () => void): Promise<void> {
    const cluster = this.#cluster;
    const leader = await this.settle();
    const server = this.pickMember();
    const change = await this.#drawChange(action, leader);
    sendRequests();
    await cluster.callSoon(server, async () => {
      const isRemoval = change?.remove !== undefined && action === 'remove';
      if (
        isRemoval &&
        cluster.options.hasFaults &&
        this.members.length > 2 &&
        cluster.dice.oneIn(2)
      )
        return this.#removeAbsent(change.remove![0]!);
      const isValid = change !== undefined && action !== 'invalid';
      if (isValid && cluster.options.hasFaults && cluster.dice.oneIn(2))
        return this.#changeDuringFault(server, change, leader);
      if (change !== undefined) return this.#change(action, server, change);
      if (action === 'foreign') return this.#addForeign(server);
      if (action === 'transfer') return this.#transfer(server);
      if (action === 'snapshot') return this.#snapshot(server);
      if (cluster.options.hasFaults) await this.#injectFault(server, sendRequests);
    });
    const ids = (await this.settle()).status().members.map(({ id }) => id);
    const isExpected = ids.toSorted().join() === this.members.toSorted().join();
    cluster.check(isExpected, law, `after ${action}, the members are`, ids, this.members);
  }

  async #transfer(server: LedgerServer): Promise<void> {
    const cluster = this.#cluster;
    const to = cluster.dice.pick([...this.members, undefined]);
    const before = cluster.leader;
    const isValid = server === before && to !== server.id && this.members.length > 1;
    const error = await errorOf(server.transferLeadership(to));
    const after = await this.settle();
    const isTrue =
      error === undefined ? after !== before && (to ?? after.id) === after.id : after === before;
    cluster.check(isTrue && isValid === (error === undefined), law, 'a transfer got', error);
  }

  async #addForeign(server: LedgerServer): Promise<void> {
    const cluster = this.#cluster;
    const foreign = await cluster.start('s99', true);
    foreign.rpcs$.subscribe(({ type }) =>
      cluster.check(false, 'Separate Clusters', 'a server of another cluster got', type),
    );
    const error = await errorOf(server.changeMembers({ add: { s99: addressOf('s99') } }));
    cluster.check(error?.code === 'RAFT_CHANGE_REFUSED', law, 'a foreign server got', error);
    await foreign.stop();
  }

  async #snapshot(server: LedgerServer): Promise<void> {
    const cluster = this.#cluster;
    const { lastApplied } = server.status();
    const error = await errorOf(server.takeSnapshot()).catch((cause: Error) =>
      cause === ioError ? cause : Promise.reject(cause),
    );
    const mayBeBusy = cluster.options.settings.snapshotAfterEntries < 100;
    const isTrue = error === undefined ? server.status().snapshotIndex >= lastApplied : mayBeBusy;
    cluster.check(isTrue, law, `a snapshot at index ${lastApplied} got`, error);
  }

  async #drawChange(action: Action, leader: LedgerServer): Promise<MembersChange | undefined> {
    const cluster = this.#cluster;
    const [member, newId] = [this.pickMember().id, `s${cluster.servers.size + 1}`];
    const [add, remove] = [{ [newId]: addressOf(newId) }, [member]];
    // An overloaded or disconnected client learns of new members late, so one founder must stay.
    const { tcp, hasFaults } = cluster.options;
    const mayLag = tcp && (hasFaults || (tcp.client.requestsMax ?? tcp.server.client.requestsMax));
    const mustStay = member === 's1' && mayLag;
    const { membersIndex } = leader.status();
    const move = { [member]: addressOf(member, membersIndex) };
    switch (action) {
      case 'add':
      case 'abortChange':
      case 'replace':
        await cluster.start(newId);
        return action === 'replace' && !mustStay ? { add, remove } : { add };
      case 'remove':
        return this.members.length > 1 && !mustStay ? { remove } : { move };
      case 'move':
        return { move };
      case 'ifIndex':
        return { move, ifIndex: membersIndex };
      case 'invalid':
        return cluster.dice.pick<MembersChange>([
          {},
          { add },
          { add: { [member]: addressOf(newId) } },
          { remove: [newId] },
          { remove: this.members },
          { move: add },
          { move, ifIndex: membersIndex + 1 },
        ]);
      default:
        return undefined;
    }
  }

  async #change(action: Action, server: LedgerServer, change: MembersChange): Promise<void> {
    const cluster = this.#cluster;
    const controller = new AbortController();
    const result = errorOf(server.changeMembers(change, { signal: controller.signal }));
    if (action === 'abortChange') controller.abort();
    const error = await result;
    const codes: Partial<Record<Action, string>> = {
      invalid: 'RAFT_CHANGE_REFUSED',
      abortChange: 'RAFT_ABORTED',
    };
    cluster.check(error?.code === codes[action], law, 'a change got', error, change);
    if (action === 'invalid') return;
    // An aborted change continues.
    if (action === 'abortChange') await this.settle();
    const { add = {}, remove = [], move = {} } = change;
    this.members = [...this.members, ...Object.keys(add)].filter((id) => !remove.includes(id));
    if (remove.includes(server.id)) return;
    const { members, membersIndex, commitIndex } = server.status();
    const isComplete =
      membersIndex <= commitIndex &&
      members.length === this.members.length &&
      members.every(
        ({ id, role, address }) => role === 'voter' && (move[id] ?? address) === address,
      );
    cluster.check(isComplete, law, 'a change has ended with', members, change);
  }

  /** A server that has missed its removal must learn of it from its peers, and stop. */
  async #removeAbsent(id: ServerId): Promise<void> {
    const cluster = this.#cluster;
    await cluster.servers.get(id)!.stop();
    await cluster.sleep(1_500);
    await this.#change('remove', cluster.running[0]!, { remove: [id] });
    await cluster.start(id);
  }

  /** A fault may fail the change, but a definite outcome must be true. */
  async #changeDuringFault(
    server: LedgerServer,
    change: MembersChange,
    leader: LedgerServer,
  ): Promise<void> {
    const cluster = this.#cluster;
    const indexBefore = leader.status().membersIndex;
    const result = errorOf(server.changeMembers(change));
    await cluster.sleep(cluster.dice.pick([0, 0.5, 1, 2, 4, 15, 60]));
    await this.#injectFault(cluster.dice.pick([leader, leader, server]), () => {});
    const error = await result;
    await cluster.sleep(2_000);
    const { members, membersIndex } = cluster.leader!.status();
    this.members = members.map(({ id }) => id);
    for (const other of cluster.running) if (!this.members.includes(other.id)) await other.stop();
    const isTrue =
      error?.outcome === 'unknown' || (error === undefined) === membersIndex > indexBefore;
    cluster.check(isTrue, law, 'a change during a fault got', error, change, members);
  }

  async #injectFault(server: LedgerServer, sendRequests: () => void): Promise<void> {
    const cluster = this.#cluster;
    const { dice, network } = cluster;
    const heal = dice.oneIn(2) ? network.isolate(server.id, this.members) : undefined;
    if (heal === undefined) await server.stop();
    sendRequests();
    await cluster.sleep(dice.pick([1, 50, 700, 3_000]));
    sendRequests();
    if (heal === undefined) await cluster.start(server.id);
    else heal();
    // An election that the fault has caused must end before the next action.
    await cluster.sleep(500);
  }
}

function errorOf(call: Promise<void>): Promise<RaftError | undefined> {
  return call.then(
    () => undefined,
    (error: unknown) => (error instanceof RaftError ? error : Promise.reject(error as Error)),
  );
}
