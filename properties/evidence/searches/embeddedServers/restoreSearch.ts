/**
 * The workload of the search `sessions` that restores a cluster. No machine or call has an option.
 *
 * In each round, the cluster is backed up under traffic, goes on, and is then lost with all its
 * servers. New servers start from the backup. Clients and watchers survive, and new clients join
 * them. Accounts pay numbered bills, so after a restore they pay the lost ones again.
 *
 * Limits: the cluster has one group, and each backup is restored once.
 */
import { type AnyActor, assign, createActor, createMachine } from 'xstate';
import { createClient } from '../../../../actors/client/createClient.js';
import type { RaftError } from '../../../../actors/raftError.js';
import { bootstrapServer, createServer, type Server } from '../../../../actors/server.js';
import type { LogStore } from '../../../../actors/store/logStore.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import { backup, restoreServer } from '../../../../services/platform/operations/backup/backup.js';
import { acquire } from '../../../../services/replicated/recipes/acquire.js';
import { lock } from '../../../../services/replicated/recipes/semaphore.js';
import {
  interrupterOption,
  type Replicated,
  replicate,
} from '../../../../services/replicated/replicate.js';
import { activity, type InstanceCall } from '../../../../services/replicated/step/activity.js';
import { instance } from '../../../../services/replicated/step/messages/instanceLogic.js';
import { sendToInstance } from '../../../../services/replicated/step/messages/sendToInstance.js';
import { serverRandom } from '../../../../sim/random.js';
import { SimulatedInterrupter } from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { addressOf, clusterName, inMemory } from '../../../../testSupport/virtualNode/networks.js';
import { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';

export const restoreLaws = {
  ids: 'Repeated Work Keeps Its Id',
  tokens: 'Tokens Never Fall',
  clients: 'Clients Survive a Restore',
  messages: 'Messages Survive a Restore',
} as const;

const situations = {
  work: 'an account paid a lost bill again',
  childWork: 'a child paid a lost bill again',
  activityToken: 'an activity got a token after a lost one',
  lockToken: 'a lock gave a token after a lost one',
  session: 'a client whose session the backup lacks wrote again',
  watcher: 'a watcher went back to a restored state',
  message: 'a lost message was sent again',
  restart: 'a server restarted',
} as const;

export const restoreSituations: readonly string[] = Object.values(situations);

type Client = ReturnType<typeof createClient<any, any, any, any>>;

/** An `account` pays its odd bills through a child, and reports each payment to the `journal`. */
function billingMachines(charge: (call: InstanceCall & { input: string }) => Promise<void>) {
  const src = activity<void, string>(charge);
  const billOf = ({ context: { key, paid } }: any): string => `${key} ${paid}`;
  const report = sendToInstance('journal', 'bills', (it: any) => ({
    type: 'add',
    ref: billOf(it),
  }));
  const count = assign(({ context }: any) => ({ paid: context.paid + 1 }));
  const onDone = { target: 'idle', actions: [report, count] };
  const pay = [
    { guard: ({ context }: any) => context.paid % 2 === 0, target: 'paying' },
    { target: 'delegating' },
  ];
  const account = {
    context: ({ input: { key } }: any) => ({ key, paid: 0 }),
    initial: 'idle',
    states: {
      idle: { on: { pay, close: 'closed' } },
      paying: { invoke: { src, input: billOf, onDone } },
      delegating: {
        invoke: { src: instance('payment'), input: (it: any) => ({ bill: billOf(it) }), onDone },
      },
      closed: { type: 'final' },
    },
  };
  const payment = {
    context: ({ input: { bill } }: any) => ({ bill }),
    initial: 'paying',
    states: {
      paying: { invoke: { src, input: ({ context }: any) => context.bill, onDone: 'paid' } },
      paid: { type: 'final' },
    },
  };
  const add = assign(({ context, event }: any) => ({ refs: [...context.refs, event.ref] }));
  const journal = { context: { refs: [] }, on: { add: { actions: add } } };
  const charts = Object.entries({ account, payment, journal });
  const machines = charts.map(([name, chart]) => [name, createMachine(chart as never)]);
  // The real time limit of a step would make runs differ.
  const simulated: object = { [interrupterOption]: () => new SimulatedInterrupter() };
  return replicate({ ...Object.fromEntries(machines), lock }, simulated) as Replicated<any>;
}

class RestoreRun extends VirtualNode {
  readonly #reach: (situation: string) => void;
  readonly #machines = billingMachines((call) => this.#charge(call));
  readonly #ids = ['s1', 's2', 's3'].slice(0, this.dice.pick([1, 3]));
  readonly #keys = ['a', 'b', 'c'].slice(0, this.dice.between(1, 3));
  readonly #network = inMemory(this.clock, undefined);
  readonly #servers = new Map<string, Server<any, any, any, any>>();
  readonly #stores = new Map<string, LogStore>();
  readonly #clients: Client[] = [];
  /** The clients that have opened their session after a backup that was then restored. */
  readonly #survivors = new Set<Client>();
  /** The first attempt to pay each bill. */
  readonly #charges = new Map<string, { readonly id: string; readonly round: number }>();
  /** The highest token of each round, by its issuer. */
  readonly #tokens = { activityToken: [] as number[], lockToken: [] as number[] };
  /** The number of restores so far. */
  #round = 0;
  #refCount = 0;

  constructor(seed: number, reach: (situation: string) => void) {
    super(seed, 300_000);
    this.#reach = reach;
  }

  async play(): Promise<void> {
    await this.#startCluster();
    const first = this.#connect();
    const accounts = this.#keys.map((key) => this.#machines.actor(first, 'account', key));
    await Promise.all(accounts.map((account) => account.start()));
    const watchers = accounts.map((account) => this.#watch(createActor(account)));
    const results = Promise.all(accounts.map((account) => account.result()));
    for (let rounds = this.dice.between(1, 3); rounds > 0; rounds--) await this.#playRound();
    await this.#runTraffic();
    await this.#takeLock();

    const bills: string[] = [];
    for (const [n, account] of accounts.entries()) {
      const isIdle = async () => (await account.read()).value === 'idle';
      await this.until(restoreLaws.ids, 'a payment ends', isIdle);
      const { key, paid } = (await account.execute({ type: 'close' })).snapshot.context;
      const isClosed = () => watchers[n]!.getSnapshot().value === 'closed';
      await this.until(restoreLaws.clients, 'a watcher sees the end', isClosed);
      for (let number = 0; number < paid; number++) bills.push(`${key} ${number}`);
    }
    await results;
    const reported = await this.#readReports();
    this.checkEqual(restoreLaws.messages, 'the reports', reported.toSorted(), bills.toSorted());
    await Promise.all(this.#clients.map((client) => client.stop()));
    await this.#stopCluster();
    // A server does not cancel its last poll for a seal (`decisions.ts`).
    await this.sleep(50);
  }

  async #playRound(): Promise<void> {
    const { dice } = this;
    const [bytes] = await Promise.all([this.#backUp(), this.#runTraffic()]);
    const lateClients = dice.list(1, 4, () => this.#connect());
    await Promise.all([this.#runTraffic(), this.#takeLock(), dice.oneIn(2) && this.#restart()]);
    const { length } = await this.#readReports();
    await this.#stopCluster();
    await this.sleep(dice.pick([1, 50, 2_000]));
    this.#round++;
    for (const client of lateClients) this.#survivors.add(client);
    await this.#startCluster(bytes);
    // New clients write first, so that their sessions exist when the survivors return.
    await Promise.all(dice.list(1, 8, () => this.#write(this.#connect())));
    const isLost = (await this.#readReports()).length < length;
    await this.#runTraffic();
    if (isLost && (await this.#readReports()).length >= length) this.#reach(situations.message);
  }

  async #readReports(): Promise<readonly string[]> {
    return (await this.#machines.actor(this.#clients[0]!, 'journal', 'bills').read()).context.refs;
  }

  #watch(watcher: AnyActor): AnyActor {
    let lastPaid = 0;
    watcher.subscribe(({ context: { paid = 0 } }) => {
      if (paid < lastPaid) this.#reach(situations.watcher);
      lastPaid = paid;
    });
    return watcher.start();
  }

  async #runTraffic(): Promise<void> {
    const { dice } = this;
    const pay = async (key: string): Promise<void> => {
      for (let count = dice.between(0, 4); count > 0; count--) {
        await this.sleep(dice.between(0, 40));
        await this.#machines
          .actor(dice.pick(this.#clients), 'account', key)
          .execute({ type: 'pay' })
          .catch((error: RaftError) => {
            if (error.reason !== 'unhandled') throw error;
          });
      }
    };
    await Promise.all([...this.#keys.map(pay), ...this.#clients.map((it) => this.#write(it))]);
  }

  /** A client that shared a session would get the result of another call, or none. */
  async #write(client: Client): Promise<void> {
    const [ref, round] = [this.#refCount++, this.#round];
    const journal = this.#machines.actor(client, 'journal', `${this.#clients.indexOf(client)}`);
    const result = await journal
      .execute({ type: 'add', ref } as never)
      .then(({ snapshot }) => snapshot.context.refs?.filter((it: number) => it === ref), String);
    this.checkEqual(restoreLaws.clients, `the effects of a call in round ${round}`, result, [ref]);
    if (this.#survivors.has(client)) this.#reach(situations.session);
  }

  async #charge({ id, token, machine, input }: InstanceCall & { input: string }): Promise<void> {
    const first = this.#charges.get(input) ?? { id, round: this.#round };
    this.#charges.set(input, first);
    this.checkEqual(restoreLaws.ids, `the id for the bill ${input}`, id, first.id);
    const ids = new Set([...this.#charges.values()].map((it) => it.id));
    this.check(ids.size === this.#charges.size, restoreLaws.ids, 'two bills have the id', id);
    if (first.round < this.#round)
      this.#reach(machine === 'account' ? situations.work : situations.childWork);
    this.#noteToken('activityToken', token);
    await this.sleep(this.dice.pick([0, 5, 30]));
  }

  async #takeLock(): Promise<void> {
    const grant = await acquire(this.#machines.actor(this.#clients[0]!, 'lock', 'a'));
    this.#noteToken('lockToken', grant.token);
    await grant.release();
  }

  #noteToken(issuer: 'activityToken' | 'lockToken', token: number): void {
    const [highest, round] = [this.#tokens[issuer], this.#round];
    const before = highest.slice(0, round).reduce((max, it) => Math.max(max, it), 0);
    this.check(token > before, restoreLaws.tokens, `the ${issuer} ${token} follows`, before);
    if (before > 0) this.#reach(situations[issuer]);
    highest[round] = Math.max(highest[round] ?? 0, token);
  }

  #connect(): Client {
    const leader = () => [...this.#servers.values()].find((it) => it.status().role === 'leader');
    const port = this.#network.clientPort(this.#ids, leader);
    this.#clients.push(createClient({ port, clock: this.clock }));
    return this.#clients.at(-1)!;
  }

  async #backUp(): Promise<readonly Uint8Array[]> {
    await this.sleep(this.dice.between(0, 100));
    const chunks: Uint8Array[] = [];
    for await (const chunk of backup(this.#clients[0]!, { clock: this.clock })) chunks.push(chunk);
    return chunks;
  }

  async #startCluster(chunks?: readonly Uint8Array[]): Promise<void> {
    for (const id of this.#ids) {
      this.#stores.set(id, memoryStore({ defer: (run) => this.clock.defer(run) }));
      const member = this.#memberOf(id);
      await (chunks ? restoreServer({ ...member, backup: () => chunks }) : bootstrapServer(member));
    }
    await Promise.all(this.#ids.map((id) => this.#start(id)));
  }

  async #stopCluster(): Promise<void> {
    await Promise.all([...this.#servers.values()].map((server) => server.stop()));
  }

  async #restart(): Promise<void> {
    const id = this.dice.pick(this.#ids);
    await this.sleep(this.dice.between(0, 100));
    await this.#servers.get(id)!.stop();
    await this.#start(id);
    this.#reach(situations.restart);
  }

  async #start(id: string): Promise<void> {
    // The virtual date is late enough for fencing tokens to follow the log time.
    const clock = { ...this.clock, wallMs: () => Date.now() };
    const [transport, stateMachine] = [this.#network.transport(id), this.#machines];
    this.#servers.set(id, createServer({ ...this.#memberOf(id), clock, transport, stateMachine }));
    await this.#servers.get(id)!.start();
  }

  #memberOf(id: string) {
    const servers = Object.fromEntries(this.#ids.map((it) => [it, addressOf(it)]));
    const random = serverRandom(this.dice.between(0, 2 ** 30), 0);
    return { id, cluster: clusterName, servers, store: this.#stores.get(id)!, random };
  }
}

/** Plays one run. Returns a description of what went wrong, if anything did. */
export function playRestores(
  seed: number,
  reach: (situation: string) => void = () => {},
): Promise<string | undefined> {
  const run = new RestoreRun(seed, reach);
  return run.run(() => run.play());
}
