/** Test fixture: a simulated cluster whose servers are restarted with other machines. */
import type { Status } from '../../../actors/observing/status.js';
import { equalState } from '../../../properties/laws/raft/replicasAgree.js';
import type { Fault } from '../../../sim/faults/fault.js';
import type { ActorConnection } from '../client/followChanges.js';
import { attachSearch, type Searchable, type SearchHooks } from '../leader/searchHooks.js';
import type { Replicated } from '../replicate.js';
import { SimulatedClients } from './simulatedClients.fixture.js';

export class Deployment {
  readonly cluster: SimulatedClients;
  readonly connection: ActorConnection;
  /** The machines that each server gets at its next start, by server number. */
  readonly code: Replicated<any>[];

  constructor(machines: Replicated<any>, servers = 3, seed = 1, hooks: SearchHooks = {}) {
    const code = Array.from({ length: servers }, () => machines);
    this.code = code;
    this.cluster = new SimulatedClients(
      {},
      {
        seed,
        servers,
        laws: [equalState],
        stateMachine(id, surroundings) {
          const machine = code[Number(id.slice(1)) - 1]!(id, surroundings);
          (machine as Partial<Searchable>)[attachSearch]?.(hooks);
          return machine;
        },
      },
    );
    const { client, clock } = this.cluster.program();
    this.connection = Object.assign(client, { clock });
  }

  /** The messages of the violations. A server that stops with an error ends the run with one. */
  get violations(): readonly string[] {
    return this.cluster.simulation.result().violations.map(({ detail }) => detail);
  }

  statuses(): readonly (Status | undefined)[] {
    return this.cluster.simulation.servers.map(({ actor }) => actor?.status());
  }

  get leader(): Status {
    return this.statuses().find((status) => status?.role === 'leader')!;
  }

  wait(ms: number): Promise<void> {
    return this.cluster.runUntil(this.cluster.nowMs + ms);
  }

  /** Runs until `promise` settles, and stops at that very step. Rejects if the run breaks first. */
  async settle<T>(promise: Promise<T>, afterSettling = () => {}): Promise<T> {
    let isSettled = false;
    const onSettled = () => {
      isSettled = true;
      afterSettling();
    };
    void promise.then(onSettled, onSettled);
    // oxlint-disable-next-line no-unmodified-loop-condition -- the promise's callback sets it
    while (!isSettled) {
      if (this.cluster.simulation.isBroken) throw new Error(this.violations.join());
      await this.wait(20);
    }
    return promise;
  }

  /** Starts a fault. Returns the function that heals it. */
  begin(fault: Fault): () => void {
    return this.cluster.simulation.begin(fault);
  }

  /** Cuts the power of the servers, all by default, and restarts them with `machines`. */
  async deploy(machines: Replicated<any>, servers = [...this.code.keys()]): Promise<void> {
    const heals = servers.map((server) => this.begin({ kind: 'crash', server }));
    for (const server of servers) this.code[server] = machines;
    await this.wait(50);
    for (const heal of heals) heal();
    await this.wait(2_000);
  }
}
