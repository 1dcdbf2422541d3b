/** Performs the actions of a script on a cluster, and records them as a schedule. */
import type { Fault } from '../../../sim/faults/fault.js';
import type { Heal } from '../../../sim/heal.js';
import type { Deviation, LoadItem, Schedule } from '../../../sim/schedule.js';
import type { NodeCluster } from '../nodeCluster.js';
import type { PeerNode, Submission } from './peerNode.js';

/** The time between the recorded actions of one moment, which keeps them in order. */
export const orderingMs = 2 ** -20;

export class ActionRecorder {
  readonly #cluster: NodeCluster<PeerNode>;
  readonly #actionMs: () => number;
  readonly #windows: { readonly at: number; readonly fault: Fault; endMs?: number }[] = [];
  readonly #load: LoadItem[] = [];
  readonly #deviations = new Map<string, Deviation>();

  /** `actionMs` is called before each action, and returns its time. */
  constructor(cluster: NodeCluster<PeerNode>, actionMs: () => number) {
    this.#cluster = cluster;
    this.#actionMs = actionMs;
  }

  get actions(): Omit<Schedule, 'servers'> {
    const forMs = Math.ceil(this.#cluster.clock.nowMs) + 1;
    const windows = this.#windows.map(({ at, fault, endMs = forMs }) => ({
      at,
      dur: endMs - at,
      fault,
    }));
    return { forMs, windows, load: this.#load, deviations: [...this.#deviations.values()] };
  }

  begin(fault: Fault): Heal {
    const number = this.#windows.push({ at: this.#actionMs(), fault }) - 1;
    const heal = this.#cluster.faults.begin(fault);
    return () => {
      this.#windows[number]!.endMs = this.#actionMs();
      heal();
    };
  }

  submit(server: number, command: unknown): Submission {
    const at = this.#actionMs();
    const submission = this.#cluster.nodes[server]!.submit(command);
    if (submission.isPending || submission.position !== undefined)
      this.#load.push({ at, client: 0, server, command });
    return submission;
  }

  /** Replaces an earlier deviation of the same message. */
  recordDeviation(deviation: Deviation): void {
    this.#deviations.set(`${deviation.from} ${deviation.to} ${deviation.message}`, deviation);
  }
}
