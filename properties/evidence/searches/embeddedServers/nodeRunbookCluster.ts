/** The cluster of `nodeRunbookSearch.ts`: public servers with TCP and logs on simulated disks. */
import type { RaftError } from '../../../../actors/raftError.js';
import {
  bootstrapServer,
  createServer,
  joinServer,
  type RaftEvent,
} from '../../../../actors/server.js';
import type { LogStore } from '../../../../actors/store/logStore.js';
import { walStore } from '../../../../actors/store/wal/walStore.js';
import { tcpTransport } from '../../../../actors/transport/tcp/nodeTcpTransport.js';
import { SectorDisk } from '../../../../sim/disks/disk.js';
import type { DiskFault } from '../../../../sim/disks/diskPolicies.js';
import { clusterName } from '../../../../testSupport/virtualNode/networks.js';
import { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';
import type { LedgerServer } from './embeddedCluster.js';
import { type Ledger, ledger } from './ledger.js';

const ignore = (): void => {};
/** The id of the command that kills every process that applies it. */
export const fatalId = -1;

/** One machine, with its disk and the latest process of its server. */
export class Site {
  readonly id: string;
  readonly disk: SectorDisk;
  address: string;
  /** The peers on the command line. */
  peers: Readonly<Record<string, string>> = {};
  /** The initial members, if this server is one of them. */
  founders: Readonly<Record<string, string>> = {};
  fault: DiskFault | undefined;
  server!: LedgerServer;
  events: RaftEvent[] = [];
  /** Set if the process has died. Resolves with the fatal index, once the site can start again. */
  death: Promise<number> | undefined;

  constructor({ clock }: VirtualNode, id: string, address: string) {
    this.id = id;
    this.address = address;
    this.disk = new SectorDisk(
      (_kind, _file, run) => void clock.schedule(0.1, run),
      id,
      (kind, file) => this.fault?.(kind, file),
    );
  }

  get failure(): Error | undefined {
    return this.events.find((event) => event.type === 'failed')?.error;
  }

  store(): LogStore {
    return walStore({ disk: this.disk, segmentBytes: 4_096 });
  }

  async initialize(): Promise<void> {
    const member = {
      id: this.id,
      cluster: clusterName,
      servers: this.founders,
      store: this.store(),
    };
    await (this.id in this.founders ? bootstrapServer : joinServer)(member);
  }

  async start(): Promise<void> {
    const machine = ledger(ignore, () => ignore);
    const apply: Ledger['apply'] = (command, entry) => {
      if (command.id === fatalId) this.death ??= this.#die(entry.index);
      return machine.apply(command, entry);
    };
    [this.events, this.death] = [[], undefined];
    this.server = createServer({
      id: this.id,
      cluster: clusterName,
      servers: { ...this.peers, [this.id]: this.address },
      store: this.store(),
      transport: tcpTransport({ reconnectMaxMs: 200 }),
      settings: { trailingEntriesMax: 0, chunkBytesMax: 128 },
      stateMachine: () => ({ ...machine, apply }),
    });
    this.server.events$.subscribe((event) => this.events.push(event));
    await this.server.start();
  }

  /** Stops the server, and undoes what an orderly stop does to the disk. */
  async #die(index: number): Promise<number> {
    const { disk } = this;
    const [image, note] = [disk.image(), disk.progressNote.read()];
    await this.server.stop();
    disk.restoreImage(image);
    if (note !== undefined) disk.progressNote.write(note);
    return index;
  }
}

export class RunbookCluster extends VirtualNode {
  members: Site[] = [];
  /** The outcome of each command, by id. */
  readonly #outcomes: string[] = [];
  #siteCount = 0;
  #lastPort = 7_000;

  newAddress(): string {
    return `127.0.0.1:${++this.#lastPort}`;
  }

  get addresses(): Record<string, string> {
    return Object.fromEntries(this.members.map(({ id, address }) => [id, address]));
  }

  /** Starts three members, some of which may join later. */
  async begin(): Promise<void> {
    this.members = this.dice.list(1, 3, () => this.#newSite());
    for (const site of this.members) {
      [site.peers, site.founders] = [this.addresses, this.addresses];
      await site.initialize();
      await site.start();
    }
    await this.write();
    while (this.members.length < 3) await this.add();
  }

  /** Adds a new server. If it replaces a stopped one, it may take over the address. */
  async add(replaced?: Site): Promise<void> {
    const site = this.#newSite(this.dice.pick([replaced?.address, undefined]));
    await site.initialize();
    await site.start();
    const change = { add: { [site.id]: site.address }, ...(replaced && { remove: [replaced.id] }) };
    await this.dice.pick(this.without(replaced)).server.changeMembers(change);
    this.members = [...this.without(replaced), site];
  }

  without(site: Site | undefined): Site[] {
    return this.members.filter((other) => other !== site);
  }

  async leader(sites = this.members): Promise<Site> {
    const find = () => sites.find(({ server }) => server.status().role === 'leader');
    await this.until('Progress', 'there is a leader', () => find() !== undefined);
    return find()!;
  }

  /** Sends a command through one of the sites. It must succeed. */
  async write(sites = this.members): Promise<void> {
    const error = await this.tryWrite(this.dice.pick(sites), 15_000);
    this.check(error === undefined, 'Progress', 'a write got', error);
  }

  async tryWrite({ server }: Site, timeoutMs: number): Promise<RaftError | undefined> {
    const id = this.#outcomes.push('unknown') - 1;
    const error = await server.execute({ id, padding: '.'.repeat(900) }, { timeoutMs }).then(
      () => undefined,
      (cause: RaftError) => cause,
    );
    this.#outcomes[id] = error?.outcome ?? 'done';
    return error;
  }

  /** Checks that every member catches up, and that its ledger agrees with all outcomes. */
  async verify(): Promise<void> {
    await this.write();
    const expected = await this.members[0]!.server.query(0);
    for (const site of this.members) {
      const read = () => site.server.query(0, { consistency: 'local' });
      const hasAll = async () => (await read()).length >= expected.length;
      await this.until('Progress', `${site.id} has caught up`, hasAll);
      this.checkEqual('Equal State', site.id, (await read()).slice(0, expected.length), expected);
      this.check(site.failure === undefined, 'Recovery', `${site.id} failed:`, site.failure);
    }
    const definite = expected.filter((id) => this.#outcomes[id] !== 'unknown');
    const done = this.#outcomes.flatMap((outcome, id) => (outcome === 'done' ? id : []));
    this.checkEqual('Definite Outcomes', 'the ledger', definite, done);
  }

  /** Starts a server, checks that it exchanges no RPC with the other members, and stops it. */
  async checkExcluded(law: string, site: Site): Promise<void> {
    await site.start();
    const subscriptions = this.members.map(({ id, server }) =>
      server.rpcs$.subscribe(({ from, to }) =>
        this.check(to !== id || ![from, to].includes(site.id), law, `${to} listens to ${from}`),
      ),
    );
    await this.write(this.without(site));
    await this.sleep(600);
    for (const subscription of subscriptions) subscription.unsubscribe();
    await site.server.stop();
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.members.map(({ server, death }) => death ?? server.stop()));
  }

  #newSite(address = this.newAddress()): Site {
    return new Site(this, `s${++this.#siteCount}`, address);
  }
}
