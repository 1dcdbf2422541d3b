/** Servers of the public API in virtual time, on memory stores. */

import { delay } from 'rxjs';
import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import { type Codec, jsonCodec } from '../../../../actors/applying/stateMachine.js';
import type { Link } from '../../../../actors/observing/linkOperators.js';
import type { RaftError } from '../../../../actors/raftError.js';
import {
  type BootstrapOptions,
  bootstrapServer,
  createServer,
  internalsOf,
  joinServer,
  type Server,
} from '../../../../actors/server.js';
import type { LogStore } from '../../../../actors/store/logStore.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import { serverRandom } from '../../../../sim/random.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import {
  addressOf,
  clusterName,
  drawTcpOptions,
  inMemory,
  overTcp,
  type SearchNetwork,
} from '../../../../testSupport/virtualNode/networks.js';
import { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';
import { type LedgerCommand, ledger } from './ledger.js';
import { SnapshotFaults } from './snapshotFaults.js';

export type LedgerServer = Server<LedgerCommand, number, number, readonly number[]>;

/** Returns the options of a run. A run without `hasFaults` excuses no failed call. */
export function drawServerOptions(seed: number) {
  const dice = new Dice(seed);
  const codec = dice.pick(['json', 'json', 'json', 'reversed', 'reversed', 'padded']);
  const bytesLimit = (tiny: number, usual: number) =>
    codec !== 'padded' && dice.oneIn(2) ? tiny : usual;
  return {
    codec,
    tcp: dice.oneIn(3) ? undefined : drawTcpOptions(dice, bytesLimit(100, 1_200_000)),
    size: dice.pick([1, 2, 3, 3, 3]),
    hasFaults: dice.oneIn(2),
    timeoutMs: dice.pick([5_000, 2_500]),
    commandBytesMax: bytesLimit(40, 2_000_000),
    watches: {
      holdMs: dice.pick([30, 300]),
      watchesMax: dice.pick([1, 65_536]),
      bytesMax: bytesLimit(3, 2_000_000),
    },
    settings: {
      leaseReads: dice.oneIn(2),
      snapshotAfterEntries: dice.pick([3, 500_000]),
      trailingEntriesMax: dice.pick([0, 4_096]),
      chunkBytesMax: bytesLimit(64, 131_072),
    },
    link: dice.pick([undefined, 'server', 'network']),
    hasInspector: dice.oneIn(4),
    hasTrace: dice.oneIn(8),
    hasBackpressure: dice.oneIn(4),
  };
}

const reversedJson: Codec = {
  encode: (value) => jsonCodec.encode(value).toReversed(),
  decode: (bytes) => jsonCodec.decode(bytes.toReversed()),
};
/** Makes a quarter of the values so large that they need fragments, and cause backpressure. */
const paddedJson: Codec = {
  encode(value) {
    const json = jsonCodec.encode(value);
    const hash = json.reduce((sum, byte) => sum + byte, 0);
    const bytes = new Uint8Array([70_000, 300_000, 1_100_000][hash % 12] ?? json.length + 1);
    bytes.set(json, bytes.length - json.length);
    return bytes;
  },
  decode: (bytes) => jsonCodec.decode(bytes.subarray(bytes.lastIndexOf(0) + 1)),
};
const codecs = { json: jsonCodec, reversed: reversedJson, padded: paddedJson };
const slowLink: Link = (rpcs$, { scheduler }) => rpcs$.pipe(delay(2, scheduler));

export class EmbeddedCluster extends VirtualNode {
  readonly options: ReturnType<typeof drawServerOptions>;
  readonly codec: Codec;
  readonly network: SearchNetwork;
  readonly snapshotFaults: SnapshotFaults;
  /** The latest process of each server. */
  readonly servers = new Map<ServerId, LedgerServer>();
  /** The number of `lead` hooks and event streams that have not ended. */
  openHookCount = 0;
  readonly #stores = new Map<ServerId, LogStore>();
  readonly #founders: readonly ServerId[];
  readonly #waitingCalls = new Map<() => void, LedgerServer>();

  constructor(seed: number) {
    super(seed + 1);
    this.options = drawServerOptions(seed);
    this.codec = codecs[this.options.codec];
    const link = this.options.link === 'network' ? slowLink : undefined;
    const { tcp, hasFaults, settings } = this.options;
    const takesSnapshots = settings.snapshotAfterEntries < 100;
    this.snapshotFaults = new SnapshotFaults(this.dice, hasFaults && takesSnapshots ? 4 : 0);
    this.network = tcp === undefined ? inMemory(this.clock, link) : overTcp(this.sockets, tcp);
    this.#founders = Array.from({ length: this.options.size }, (_, n) => `s${n + 1}`);
  }

  get running(): LedgerServer[] {
    return [...this.servers.values()].filter((server) => server.status().role !== 'stopped');
  }

  get leader(): LedgerServer | undefined {
    return this.running.find((server) => server.status().role === 'leader');
  }

  override describe(): readonly string[] {
    return this.running.map((server) => {
      const { id, role, term, lastApplied } = server.status();
      return `${id} is ${role} of term ${term} at ${lastApplied}`;
    });
  }

  /** Makes a call at once, or from one of the server's next callbacks. */
  callSoon<T>(server: LedgerServer, call: () => Promise<T>): Promise<T> {
    if (this.dice.oneIn(2)) return call();
    return new Promise((resolve) => {
      const run = (): void => {
        if (this.#waitingCalls.delete(run)) resolve(call());
      };
      this.#waitingCalls.set(run, server);
      this.clock.schedule(30, run);
    });
  }

  async startFounders(): Promise<void> {
    for (const id of this.#founders) await this.start(id);
  }

  /** Starts a server. A new one that is no founder joins, or bootstraps a cluster of its own. */
  async start(id: ServerId, isForeign = false): Promise<LedgerServer> {
    const { clock, codec, options, dice } = this;
    const isFounder = this.#founders.includes(id);
    const servers = Object.fromEntries(
      (isFounder ? this.#founders : [id]).map((n) => [n, addressOf(n)]),
    );
    const store = this.#stores.get(id) ?? memoryStore({ defer: (run) => clock.defer(run) });
    const random = serverRandom(dice.between(0, 2 ** 30), 0);
    const member = { id, cluster: clusterName, servers, store, random };
    if (!this.#stores.has(id))
      await (isFounder || isForeign ? bootstrapServer : joinServer)(member);
    else await this.#startOnWrongStore(member);
    this.#stores.set(id, store);
    const listener = (): void => {
      for (const [run, target] of this.#waitingCalls) if (target === server && dice.oneIn(3)) run();
    };
    const invitedTerms = new Set<number>();
    const onLead = ({ term, isTransferred }: LeaderContext<LedgerCommand>) => {
      const expected = { term: server.status().term, isTransferred: invitedTerms.has(term) };
      this.checkEqual('True Events', `the lead of ${id}`, { term, isTransferred }, expected);
      this.openHookCount++;
      listener();
      return () => {
        this.openHookCount--;
      };
    };
    const transport = this.network.transport(id);
    transport.notices$.subscribe((notice) => {
      const isUnreadable = notice.type === 'refused' && notice.reason.includes('cannot be read');
      this.check(!isUnreadable, 'Readable Messages', `${id} reports`, notice);
    });
    const server: LedgerServer = createServer({
      timeoutMs: options.timeoutMs,
      commandBytesMax: options.commandBytesMax,
      watches: options.watches,
      settings: options.settings,
      ...member,
      clock,
      codec,
      transport,
      store: this.snapshotFaults.wrap(id, store, () => internalsOf(server).actor.lastApplied),
      stateMachine: () => ledger(listener, onLead),
      link: options.link === 'server' ? slowLink : undefined,
      inspect: options.hasInspector ? listener : undefined,
      protocolTrace: options.hasTrace ? listener : undefined,
    });
    // The store delays writes in this way while its memory is scarce.
    if (options.hasBackpressure)
      internalsOf(server).actor.stateMachine.shouldDelay = () => clock.monotonicMs() % 8 < 5;
    server.rpcs$.subscribe(listener);
    internalsOf(server).actor.steps$.subscribe(({ event, before }) => {
      if (event?.type === 'TimeoutNowRequest' && event.term >= before!.context.currentTerm)
        invitedTerms.add(event.term + 1);
    });
    server.applied$.subscribe(listener);
    server.events$.subscribe(listener);
    void this.#followEvents(server);
    if (!isForeign) this.servers.set(id, server);
    await server.start();
    return server;
  }

  async #startOnWrongStore(member: BootstrapOptions): Promise<void> {
    const { clock, dice } = this;
    const defer = (run: () => void) => clock.defer(run);
    const mistake = dice.pick([
      { id: 's98' },
      { cluster: 'other' },
      { store: memoryStore({ defer }) },
    ]);
    const options = { ...member, ...mistake, clock };
    const transport = this.network.transport(options.id);
    const stateMachine = () =>
      ledger(
        () => {},
        () => () => {},
      );
    const server = createServer({ ...options, transport, stateMachine });
    const code = await server.start().catch((error: RaftError) => error.code);
    const expected = 'store' in mistake ? 'RAFT_NOT_FOUNDED' : 'RAFT_WRONG_CLUSTER';
    this.check(code === expected, 'Own Folder', `a start got ${String(code)}, not ${expected}`);
  }

  async #followEvents(server: LedgerServer): Promise<void> {
    let [role, isLeading] = ['follower', false];
    this.openHookCount++;
    for await (const event of server.events$) {
      if (event.type === 'failed') this.check(false, 'Recovery', 'a server failed:', event.error);
      if (event.type === 'electionWon') isLeading = true;
      if (event.type === 'leadershipLost') isLeading = false;
      if (event.type !== 'changed') continue;
      role = event.status.role;
      const agrees = role === 'stopped' || isLeading === (role === 'leader');
      this.check(agrees, 'True Events', 'the events of elections contradict the role', role);
    }
    this.check(role === 'stopped', 'True Events', 'the last reported role was', role);
    this.openHookCount--;
  }
}
