/** Checks Raft's invariants (Figure 3) from what the adapter shows of each server. */
import { truncate } from '../../../sim/analysis/truncate.js';
import type { ApplyMessage, PeerEntry } from './raftPeer.js';

export const peerLaws = {
  'Election Safety': 'At most one leader is elected in a term.',
  'Log Matching': 'Two logs with an entry of the same index and term are identical up to it.',
  'Leader Completeness': 'A committed entry is in the log of every leader of a later term.',
  'State Machine Safety': 'No two servers apply different entries at the same index.',
  'Majority Vote': 'A server leads a term only after a majority has reached that term.',
  'Majority Commit': 'An entry is applied only after a majority has stored it.',
  'Applied In Order': 'A server applies submitted commands in order, once, and without gaps.',
  'No Message Storm': 'Messages do not multiply without bound.',
  'No Exception': 'No server throws.',
  Progress: 'After the last fault, the servers elect a leader and apply a new command.',
} as const;

export type PeerLaw = keyof typeof peerLaws;

/** A server after a step. */
export interface PeerView {
  readonly id: string;
  readonly term: number;
  readonly lastApplied: number;
  /** Undefined if the server has no `getLog`. */
  readonly log: readonly PeerEntry[] | undefined;
  readonly hasSnapshot: boolean;
}

interface AppliedEntry {
  readonly command: unknown;
  readonly server: string;
  /** The term of the server that applied the entry first. It was committed in no later term. */
  readonly term: number;
  /** The entry's own term, if a log has shown it. Rival leaders may append the same command. */
  entryTerm?: number;
  /** The number of commands up to this entry. */
  readonly commandCount: number;
}

/** The state of the replicated service is just its index, since every entry is compared anyway. */
export const snapshotAt = (index: number): string => `the state up to entry ${index}`;

/** Returns the last index of a snapshot of the service, or 0 for any other value. */
export function indexOfSnapshot(value: unknown): number {
  return typeof value === 'string'
    ? Number(/^the state up to entry (\d+)$/u.exec(value)?.[1] ?? 0)
    : 0;
}

export const entryText = ({ index, term }: PeerEntry): string => `entry ${index} of term ${term}`;

export function entryAt({ log }: Pick<PeerView, 'log'>, index: number): PeerEntry | undefined {
  return log?.[index - (log[0]?.index ?? 1)];
}

export class PeerInvariants {
  /** The applied commands in order, without no-ops. */
  readonly commands: unknown[] = [];
  readonly submitted = new Set<unknown>();
  readonly leaders = new Map<number, string>();
  readonly fail: (law: PeerLaw, server: string, detail: string) => void;
  /** The applied entries by index. */
  readonly #applied: AppliedEntry[] = [];
  /** The first copy of each entry that any log has held, by index and term. */
  readonly #entries = new Map<
    string,
    { server: string; command: unknown; previousTerm?: number; holders: Set<string> }
  >();
  /** By index, the terms of the last entries of the snapshots that the services have taken. */
  readonly #snapshotTerms: number[][] = [];
  #checkedIndex = 0;

  constructor(fail: PeerInvariants['fail']) {
    this.fail = fail;
  }

  commandCountAt(index: number): number {
    return this.#applied[index]?.commandCount ?? 0;
  }

  onElected({ id, term, log, lastApplied, hasSnapshot }: PeerView): void {
    const rival = this.leaders.get(term) ?? id;
    if (rival !== id) this.fail('Election Safety', id, `${rival} and ${id} both lead term ${term}`);
    this.leaders.set(term, id);
    if (log === undefined || (log.length === 0 && hasSnapshot)) return;
    const firstIndex = log[0]?.index ?? 1;
    for (
      let index = Math.max(firstIndex, hasSnapshot ? lastApplied + 1 : 1);
      index < this.#applied.length;
      index++
    ) {
      const [applied, entry] = [this.#applied[index]!, log[index - firstIndex]];
      const difference = applied.term < term && differenceOf(entry, applied);
      if (!difference) continue;
      const [own, other] = [difference[0], `${applied.server} has applied ${difference[1]}`];
      return this.fail(
        'Leader Completeness',
        id,
        `${id} leads term ${term} with ${own} at index ${index}, where ${other}`,
      );
    }
  }

  /** A voter adopts the candidate's term, so the servers in older terms have not voted. */
  checkVotes({ id, term }: PeerView, servers: readonly { highestTerm?: number }[]): void {
    const { length } = servers.filter(({ highestTerm = term }) => highestTerm >= term);
    if (2 * length > servers.length) return;
    const count = `${length} of ${servers.length} servers`;
    this.fail('Majority Vote', id, `${id} leads term ${term}, which has reached only ${count}`);
  }

  /** Checks the term of an entry that `server` has just applied, which only its log shows. */
  checkAppliedTerm(server: PeerView, index: number): void {
    const [entry, first] = [entryAt(server, index), this.#applied[index]];
    if (entry === undefined || first === undefined || entry.command !== first.command) return;
    first.entryTerm ??= entry.term;
    const difference = differenceOf(entry, first);
    if (difference === undefined) return;
    const action = `${server.id} applied ${difference[0]} at index ${index}`;
    this.fail(
      'State Machine Safety',
      server.id,
      `${action}, where ${first.server} applied ${difference[1]}`,
    );
  }

  /** Checks the entries that `server` was the first to apply. A copy counts even if it is gone. */
  checkCommits(server: PeerView, servers: readonly PeerView[]): void {
    while (this.#checkedIndex < this.#applied.length - 1) {
      const entry = entryAt(server, ++this.#checkedIndex);
      if (entry === undefined) continue;
      const copies = this.#entries.get(entryText(entry))?.holders;
      const holders = servers.filter(({ id, log }) => log === undefined || copies?.has(id));
      if (2 * holders.length > servers.length) continue;
      const action = `${server.id} applied ${textOf(entry.command)} at index ${entry.index}`;
      const ids = holders.map(({ id }) => id).join(', ');
      const count = `${holders.length} of ${servers.length} logs (${ids})`;
      this.fail('Majority Commit', server.id, `${action}, which has reached only ${count}`);
    }
  }

  /** If equal positions have equal commands and equal previous terms, logs match by induction. */
  onLogged(id: string, { index, term, command }: PeerEntry, previous: PeerEntry | undefined): void {
    if (previous !== undefined && previous.index !== index - 1)
      return this.fail(
        'Log Matching',
        id,
        `${id} has entry ${index} after entry ${previous.index}`,
      );
    const key = entryText({ index, term });
    const first = this.#entries.get(key) ?? { server: id, command, holders: new Set<string>() };
    first.holders.add(id);
    this.#entries.set(key, first);
    if (first.command !== command)
      this.fail(
        'Log Matching',
        id,
        `${key} is ${textOf(command)} on ${id}, but ${textOf(first.command)} on ${first.server}`,
      );
    if (previous === undefined || (first.previousTerm ??= previous.term) === previous.term) return;
    const terms = `term ${previous.term} on ${id}, but ${first.previousTerm} on ${first.server}`;
    this.fail('Log Matching', id, `${key} follows ${terms}`);
  }

  onSnapshotTaken(last: PeerEntry | undefined): void {
    if (last !== undefined) (this.#snapshotTerms[last.index] ??= []).push(last.term);
  }

  /** Checks the first entry after a snapshot. An untrimmed log still has `previous`. */
  checkSnapshotEnd(id: string, entry: PeerEntry, previous: PeerEntry | undefined): void {
    const terms = this.#snapshotTerms[entry.index - 1];
    const expected = this.#entries.get(entryText(entry))?.previousTerm;
    if (terms === undefined || expected === undefined) return;
    if (terms.includes(expected) || previous?.term === expected) return;
    const action = `${id} kept ${entryText(entry)} after a snapshot that ends in term ${terms[0]}`;
    this.fail('Log Matching', id, `${action}, although that entry follows term ${expected}`);
  }

  /** Called before the message changes `lastApplied`. */
  onApplied({ id, term, lastApplied }: PeerView, message: ApplyMessage): void {
    const { index } = message;
    if ('snapshot' in message) {
      const action = `${id} applied a snapshot at index ${index}`;
      if (index < lastApplied)
        this.fail('Applied In Order', id, `${action} after entry ${lastApplied}`);
      if (message.snapshot !== snapshotAt(index))
        this.fail(
          'State Machine Safety',
          id,
          `${action} that is ${JSON.stringify(message.snapshot)}`,
        );
      return;
    }
    if (index !== lastApplied + 1)
      return this.fail(
        'Applied In Order',
        id,
        `${id} applied entry ${index}, but the next is ${lastApplied + 1}`,
      );
    const { command } = message;
    const action = () => `${id} applied ${textOf(command)} at index ${index}`;
    const first = this.#applied[index];
    if (first !== undefined) {
      if (first.command === command) return;
      return this.fail(
        'State Machine Safety',
        id,
        `${action()}, where ${first.server} applied ${textOf(first.command)}`,
      );
    }
    if (command !== undefined) {
      if (!this.submitted.has(command))
        this.fail(
          'Applied In Order',
          id,
          `${action()}, which no client submitted; a no-op has no command`,
        );
      this.commands.push(command);
    }
    this.#applied[index] = { command, server: id, term, commandCount: this.commands.length };
  }
}

/** Describes both entries, unless they are the same. */
function differenceOf(
  entry: PeerEntry | undefined,
  { command, entryTerm }: AppliedEntry,
): [own: string, applied: string] | undefined {
  if (entry === undefined) return ['nothing', textOf(command)];
  if (entry.command !== command) return [textOf(entry.command), textOf(command)];
  if (entryTerm === undefined || entry.term === entryTerm) return undefined;
  return [`${textOf(command)} of term ${entry.term}`, `that of term ${entryTerm}`];
}

export function textOf(command: unknown): string {
  return command === undefined ? 'a no-op' : truncate(JSON.stringify(command), 40);
}
