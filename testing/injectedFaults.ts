/** What a test does to its servers: who is cut off, down, or stands still; and how that ends. */
import type { ServerId } from '../machines/entry.js';
import { roleOf } from '../machines/server.js';
import type { SimulatedServer } from '../sim/simulatedServer.js';
import type { Simulation } from '../sim/simulation.js';

type Trouble = 'crash' | 'pause';
type End = () => void;

export class Plight {
  readonly #simulation: Simulation<any, any>;
  /** What ends each trouble, by its kind and server. */
  readonly #ends = new Map<string, End>();
  #partitions: readonly End[] = [];

  constructor(simulation: Simulation<any, any>) {
    this.#simulation = simulation;
  }

  /** Nothing passes between servers of different groups; whoever is in none is alone. */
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
      const [one, other] = [groupOf.get(from), groupOf.get(to)];
      return from !== to && (one === undefined || one !== other);
    };
    this.#partitions = [...this.#partitions, weather.add({ cuts, mattered: () => {} })];
  }

  heal(): void {
    for (const end of this.#partitions) end();
    this.#partitions = [];
  }

  /** Idempotent, as its end is. */
  begin(kind: Trouble, id: ServerId): void {
    const { number: server } = this.#server(id);
    const key = `${kind} ${id}`;
    if (!this.#ends.has(key)) this.#ends.set(key, this.#simulation.begin({ kind, server }));
  }

  end(kind: Trouble, id: ServerId): void {
    this.#server(id);
    const key = `${kind} ${id}`;
    this.#ends.get(key)?.();
    this.#ends.delete(key);
  }

  /** Every server in a few words, and what was done to it. */
  told(): string {
    const servers = this.#simulation.servers.map((server) => `${server.id} ${stateOf(server)}`);
    const parted = this.#partitions.length > 0 ? '; the network is parted' : '';
    return `At ${Math.round(this.#simulation.nowMs)} ms: ${servers.join(', ')}${parted}`;
  }

  #server(id: ServerId): SimulatedServer {
    const { servers } = this.#simulation;
    const found = servers.find((server) => server.id === id);
    if (found !== undefined) return found;
    throw new RangeError(`there is no server ${id}, only ${servers.map((s) => s.id).join(', ')}`);
  }
}

function stateOf({ actor, isPaused }: SimulatedServer): string {
  if (actor === undefined || actor.isStopped) return 'is down';
  const { snapshot } = actor;
  if (snapshot === undefined) return 'is starting';
  const { currentTerm, commitIndex } = snapshot.context;
  const stands = isPaused ? ', and stands still' : '';
  return `is ${roleOf(snapshot)} in term ${currentTerm}, committed to ${commitIndex}${stands}`;
}
