/**
 * What a cluster of statecharts has promised so far: its votes, leaders, entries and commits. The
 * oracle knows the safety properties of the Raft paper (Figure 3), and uses no rule of the charts.
 */

import { decodeConfiguration } from '../../machines/state/configuration.js';
import type { ServerContext, Snapshot } from '../../machines/state/context.js';
import type { Entry, ServerId } from '../../machines/state/entry.js';
import { demand } from '../runs/programChecks.js';

/** The state that survives a crash. `entries` is the log by index, and may have any gaps. */
export interface Disk {
  currentTerm: number;
  votedFor: ServerId | undefined;
  readonly entries: Map<number, Entry>;
  snapshot: Snapshot;
}

/** What a read must see, as of its start. */
export interface ReadStart {
  readonly committed: number;
  readonly newestTerm: number;
}

/** Returns the one or two sets of voters in a configuration entry. */
export function voterSetsOf({ bytes }: Entry): ServerId[][] {
  const { members, outgoing } = JSON.parse(new TextDecoder().decode(bytes));
  return ([members, outgoing] as { id: ServerId; role: string }[][])
    .filter((set) => set.length > 0)
    .map((set) => set.filter(({ role }) => role === 'voter').map(({ id }) => id));
}

export const isConfiguration = ({ kind }: Entry): boolean => kind === 'configuration';

export class RaftOracle {
  /** The committed entries, each with the term of the server that first applied it. */
  readonly #committed: { readonly entry: Entry; readonly term: number }[];
  readonly #disks: ReadonlyMap<ServerId, Disk>;
  readonly #leaders = new Map<number, ServerId>();
  readonly #votes = new Map<string, ServerId>();
  /** The entries that were ever written, by index and term, each with the term before it. */
  readonly #written = new Map<string, readonly [Entry, number | undefined]>();
  #newestTerm = 0;

  constructor(committed: readonly Entry[], disks: ReadonlyMap<ServerId, Disk>) {
    this.#committed = committed.map((entry) => ({ entry, term: committed.at(-1)!.term }));
    this.#disks = disks;
    for (const [id, { currentTerm, votedFor }] of disks) this.onSaved(id, currentTerm, votedFor);
  }

  get readStart(): ReadStart {
    return { committed: this.#committed.length, newestTerm: this.#newestTerm };
  }

  /** Returns the snapshot that every server takes after the committed entry at `index`. */
  snapshotAt(index: number): Snapshot {
    const { term, stampMs } = this.#committed[index - 1]!.entry;
    const members = this.#committedMembers(index)!;
    const configuration = decodeConfiguration(members.index, members.bytes);
    return { base: { index, term, stampMs }, configuration };
  }

  onSaved(id: ServerId, term: number, votedFor: ServerId | undefined): void {
    if (votedFor === undefined) return;
    const earlier = this.#votes.get(`${id} ${term}`) ?? votedFor;
    demand('Election Safety', earlier === votedFor, () => `${id} votes twice in term ${term}`);
    this.#votes.set(`${id} ${term}`, votedFor);
  }

  onElected(context: ServerContext): void {
    const { id, currentTerm: term, log } = context;
    demand('Election Safety', !this.#leaders.has(term), () => `term ${term} has two leaders`);
    this.#leaders.set(term, id);
    this.#newestTerm = Math.max(this.#newestTerm, term);
    const isElected = this.#hasQuorum(context, (it) => this.#votes.get(`${it} ${term}`) === id);
    demand('Election Safety', isElected, () => `${id} leads term ${term} without a quorum`);
    for (const { entry, term: commitTerm } of this.#committed.slice(log.base.index)) {
      const isKept = commitTerm >= term || log.entryAt(entry.index)?.term === entry.term;
      demand('Leader Completeness', isKept, () => `${id} leads without entry ${entry.index}`);
    }
  }

  /** Checks a server's log after it has changed. */
  onLogChanged(context: ServerContext): void {
    const { id, log, configuration } = context;
    const isBaseCommitted =
      (this.#committed[log.base.index - 1]?.entry.term ?? 0) === log.base.term;
    demand('Log Matching', isBaseCommitted, () => `${id} has a base that is not committed`);
    const membersIndex = this.#latestMembers(context, log.lastIndex)?.index ?? 0;
    demand(
      'Members Follow The Log',
      configuration.index === membersIndex,
      () => `${id} uses the members of entry ${configuration.index}, not of ${membersIndex}`,
    );
    for (const entry of log.slice(log.firstIndex, log.length)) {
      const [key, termBefore] = [`${entry.index} ${entry.term}`, log.termAt(entry.index - 1)];
      const known = this.#written.get(key);
      if (known === undefined) this.#written.set(key, [entry, termBefore]);
      const isSame = known === undefined || (known[0] === entry && known[1] === termBefore);
      demand('Log Matching', isSame, () => `${id} has another log up to entry ${entry.index}`);
    }
  }

  /** Quorums overlap only if the previous members are committed, and share a set of voters. */
  onMembersProposed(context: ServerContext, entry: Entry): void {
    const previous = this.#latestMembers(context, entry.index - 1)!;
    const [before, after] = [previous, entry].map((it) =>
      voterSetsOf(it).map((set) => set.toSorted().join()),
    ) as [string[], string[]];
    demand(
      'One Change At A Time',
      previous.index <= this.#committed.length && after.some((set) => before.includes(set)),
      () => `${context.id} goes from ${before.join(' & ')} to ${after.join(' & ')}`,
    );
  }

  onApplied(context: ServerContext, index: number): void {
    const { id, log, currentTerm: term } = context;
    const [entry, known] = [log.entryAt(index), this.#committed[index - 1]?.entry];
    const isSame = entry !== undefined && (known ?? entry) === entry;
    demand('State Machine Safety', isSame, () => `${id} applies another entry ${index}`);
    if (known !== undefined) return;
    const isDurable = this.#hasQuorum(context, (voter) => {
      const { entries, snapshot } = this.#disks.get(voter)!;
      return entries.get(index) === entry || snapshot.base.index >= index;
    });
    demand('Durable Commits', isDurable, () => `${id} commits ${index}, which no quorum has saved`);
    this.#committed.push({ entry: entry!, term });
  }

  onRead({ id, currentTerm }: ServerContext, start: ReadStart, index: number, law: string): void {
    demand(
      law,
      currentTerm >= start.newestTerm && index >= start.committed,
      () => `${id} reads at ${index} in term ${currentTerm}, after ${JSON.stringify(start)}`,
    );
  }

  #hasQuorum(context: ServerContext, agrees: (id: ServerId) => boolean): boolean {
    const members = this.#latestMembers(context, context.log.lastIndex)!;
    return voterSetsOf(members).every((set) => 2 * set.filter(agrees).length > set.length);
  }

  #latestMembers({ log }: ServerContext, lastIndex: number): Entry | undefined {
    const entries = log.slice(log.firstIndex, lastIndex - log.base.index);
    return entries.findLast(isConfiguration) ?? this.#committedMembers(log.base.index);
  }

  #committedMembers(lastIndex: number): Entry | undefined {
    return this.#committed.findLast(
      ({ entry }) => entry.index <= lastIndex && isConfiguration(entry),
    )?.entry;
  }
}
