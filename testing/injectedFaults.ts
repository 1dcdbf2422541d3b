/** The faults that a test has injected into its cluster: partitions, crashes and pauses. */
import type { ServerId } from '../machines/entry.js';
import { roleOf } from '../machines/server.js';
import type { SimulatedServer } from '../sim/simulatedServer.js';
import type { Simulation } from '../sim/simulation.js';

type ServerFaultKind = 'crash' | 'pause';
type EndFault = () => void;

export class InjectedFaults {
  readonly #simulation: Simulation<any, any>;
  /** The function that ends each active fault, keyed by kind and server id. */
  readonly #activeFaults = new Map<string, EndFault>();
  #partitions: readonly EndFault[] = [];

  constructor(simulation: Simulation<any, any>) {
    this.#simulation = simulation;
  }

  /** Drops all messages between different groups. A server that is in no group is isolated. */
  partition(groups: readonly (readonly ServerId[])[]): void {
    const groupOf = new Map<number, number>();
    groups.forEach((ids, group) => {
      for (const id of ids) {
        const { number } = this.#server(id);
        if (groupOf.has(number)) throw new RangeError(`${id} is in two groups`);
        groupOf.set(number, group);
      }
    });
    const { weather } = this.#simulation.surroundings;
    const cuts = (from: number, to: number) => {
      const [fromGroup, toGroup] = [groupOf.get(from), groupOf.get(to)];
      return from !== to && (fromGroup === undefined || fromGroup !== toGroup);
    };
    this.#partitions = [...this.#partitions, weather.add({ cuts, mattered: () => {} })];
  }

  heal(): void {
    for (const end of this.#partitions) end();
    this.#partitions = [];
  }

  /** Starts a fault. Idempotent, like `end`. */
  begin(kind: ServerFaultKind, id: ServerId): void {
    const { number: server } = this.#server(id);
    const key = `${kind} ${id}`;
    if (!this.#activeFaults.has(key))
      this.#activeFaults.set(key, this.#simulation.begin({ kind, server }));
  }

  end(kind: ServerFaultKind, id: ServerId): void {
    this.#server(id);
    const key = `${kind} ${id}`;
    this.#activeFaults.get(key)?.();
    this.#activeFaults.delete(key);
  }

  /** Summarizes the state of the servers and the network, for error messages. */
  describe(): string {
    const servers = this.#simulation.servers.map(
      (server) => `${server.id} ${describeServer(server)}`,
    );
    const partitionNote = this.#partitions.length > 0 ? '; the network is partitioned' : '';
    return `At ${Math.round(this.#simulation.nowMs)} ms: ${servers.join(', ')}${partitionNote}`;
  }

  #server(id: ServerId): SimulatedServer {
    const { servers } = this.#simulation;
    const match = servers.find((server) => server.id === id);
    if (match !== undefined) return match;
    throw new RangeError(`there is no server ${id}, only ${servers.map((s) => s.id).join(', ')}`);
  }
}

function describeServer({ actor, isPaused }: SimulatedServer): string {
  if (actor === undefined || actor.isStopped) return 'is down';
  const { snapshot } = actor;
  if (snapshot === undefined) return 'is starting';
  const { currentTerm, commitIndex } = snapshot.context;
  const pauseNote = isPaused ? ', and is paused' : '';
  return `is ${roleOf(snapshot)} in term ${currentTerm}, committed to ${commitIndex}${pauseNote}`;
}
