/** What the soak needs of the store and of the billing application, and what it gives them. */
import type { ServerIndex } from '../../harness/processCluster.js';
import type { JournalClient, JournalWriter } from './journal.js';
import type { Batch, Ledger } from './ledger.js';
import type { Usage } from './resources.js';
import type { SoakCluster } from './soakCluster.js';
import type { Timeline, WaitKind } from './timeline.js';

/** One cluster under test. */
export interface Site {
  readonly cluster: SoakCluster;
  readonly timeline: Timeline;
  readonly ledger: Ledger;
  /** Returns the next seeded integer below `count`. Only faults draw, so their order repeats. */
  readonly random: (count: number) => number;
  readonly newKey: (prefix: string) => string;
  /** The server that no fault may end, because its resources are being measured. */
  survivor?: ServerIndex;
}

export interface Fault {
  readonly name: string;
  /** Whether the fault ends processes that must survive while resources are measured. */
  readonly endsSurvivors?: true;
  /** Resolves with whether the fault was seen to take effect. */
  run(): Promise<boolean>;
}

export interface Application {
  /** The client that reads and removes for the ledger. */
  readonly auditor: JournalClient;
  /** The clients of the steady load. */
  readonly writers: readonly { readonly client: JournalWriter; readonly kind: WaitKind }[];
  /** Further load. Each function is called repeatedly, and writes one batch. */
  readonly workloads: readonly (() => Promise<Batch>)[];
  /** The faults that only this application has. */
  readonly faults: readonly Fault[];
  /** What its workloads must have counted by the end. */
  readonly requiredCounts: readonly string[];
  /** Returns the waits of the clients that would stay with a client port if it fell silent. */
  waitsBoundTo?(port: number): readonly WaitKind[];
  /** Starts or replaces the clients and workers, with the cluster's release. */
  startClients(): Promise<void>;
  /** Runs `use` with a client of its own, which accepts any number of concurrent calls. */
  withBulkClient(use: (client: JournalWriter) => Promise<void>): Promise<void>;
  /** Measures its processes other than servers. */
  usage(): Promise<Readonly<Record<string, Usage>>>;
  stop(): Promise<void>;
}

export function shuffled<T>({ random }: Site, items: readonly T[]): T[] {
  const rest = [...items];
  return items.map(() => rest.splice(random(rest.length), 1)[0]!);
}

export function pick<T>({ random }: Site, items: readonly T[]): T {
  return items[random(items.length)]!;
}
