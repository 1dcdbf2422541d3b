/**
 * One log that several state machines read, in place of Raft. Commits lag, leaders change and lose
 * their uncommitted entries, and sessions drop commands that a speculation has assumed.
 */

import { type LogAhead, type UpcomingEntry } from '../../../actors/applying/logAhead.js';
import { CannotApply } from '../../../actors/applying/stateMachine.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { Dice } from '../../../testSupport/runs/dice.js';
import { check } from '../../../testSupport/runs/programChecks.js';
import { Instances } from '../instances.js';
import { attachSearch } from '../leader/searchHooks.js';
import { copyJson } from '../model/packing/pack.js';
import { InstanceStore } from '../model/state/instanceStore.js';

export interface SharedEntry extends UpcomingEntry {
  /** Undefined for a tick. */
  readonly command: any;
  readonly kind: 'command' | 'dropped' | 'decision';
}

export class LogReader {
  readonly instances: Instances;
  appliedIndex = 0;
  /** Surrounds each call of the state machine. `apply` returns its result or its error. */
  onEntry = (_entry: SharedEntry, apply: () => unknown): unknown => apply();
  sealEarly = (_index: number): void => {};
  readonly #log: SharedLog;
  readonly #admit: (index: number) => boolean;
  readonly #commands = new Map<SharedEntry, unknown>();
  #work: ((index: number) => void) | undefined;
  /** A postponed entry is tried again only after a commit or a call of `resume`. */
  #postponedAt: number | undefined;

  constructor(log: SharedLog, instances: Instances) {
    this.#log = log;
    this.instances = instances;
    this.#admit = log.hasSeals ? instances.lookAhead(this.#view()) : () => true;
  }

  get store(): InstanceStore {
    return this.instances[attachSearch]().store;
  }

  catchUp(): void {
    const { entries, commitIndex } = this.#log;
    const work = this.#work;
    this.#work = undefined;
    work?.(this.appliedIndex + 1);
    if (this.#postponedAt === commitIndex) return;
    this.#postponedAt = commitIndex;
    while (this.appliedIndex < commitIndex && this.#admit(this.appliedIndex + 1)) {
      const entry = entries[this.appliedIndex++]!;
      if (entry.kind !== 'dropped') this.onEntry(entry, () => this.#apply(entry));
    }
  }

  #apply({ index, term, stampMs: at, command }: SharedEntry): unknown {
    if (command === undefined) return this.instances.tick(at, index);
    try {
      return copyJson(
        this.instances.apply(this.#commandAt(index), { index, term, at, random: () => 0 }),
      );
    } catch (error) {
      if (error instanceof CannotApply) throw error;
      return error;
    }
  }

  #commandAt(index: number): any {
    const entry = this.#log.entries[index - 1]!;
    if (!this.#commands.has(entry))
      this.#commands.set(entry, entry.command && copyJson(entry.command));
    return this.#commands.get(entry);
  }

  #view(): LogAhead<unknown> {
    const log = this.#log;
    const role = (): 'following' | 'deciding' | 'leading' => {
      if (log.leader !== this) return 'following';
      return log.entries[log.commitIndex - 1]?.term === log.term ? 'deciding' : 'leading';
    };
    return {
      clock: log.clock,
      role,
      commitIndex: () => log.commitIndex,
      term: () => log.term,
      hasPeers: () => true,
      lowestKnownLevel: () => 1,
      pollVersions: () => {},
      handOver: () => false,
      entryAt: (index) => log.entries[index - 1],
      callsAt: (index) => ({ commands: [this.#commandAt(index)] }),
      decisionAt: (index) =>
        log.entries[index - 1]?.kind === 'decision' ? this.#commandAt(index) : undefined,
      decide: (command) => {
        check(role() === 'deciding', 'a server decides as', role());
        log.append(copyJson(command), 'decision');
      },
      beforeAppend: (listener) => void (this.sealEarly = listener),
      runAhead: (work) => void (this.#work = work),
      onRunAhead: () => {},
      resume: () => void (this.#postponedAt = undefined),
      excusePause: () => {},
    };
  }
}

export class SharedLog {
  readonly clock = new ManualClock();
  readonly entries: SharedEntry[] = [];
  leader: LogReader | undefined;
  commitIndex = 0;
  term = 1;
  nowMs = 1;
  /** Without seals, each reader runs the machines itself, which is several times faster. */
  hasSeals = true;

  append(command: unknown, kind: SharedEntry['kind'] = 'command'): void {
    this.entries.push({
      index: this.entries.length + 1,
      term: this.term,
      stampMs: this.nowMs,
      command,
      kind,
    });
  }

  /** Commits and applies all entries, except those that an election removes. */
  settle(dice: Dice, readers: readonly LogReader[], hasElections: boolean): void {
    const { entries } = this;
    this.leader ??= dice.pick(readers);
    for (let round = 0; readers.some((it) => it.appliedIndex < entries.length); round++) {
      check(round < 2_000, 'an entry is never applied');
      const isIdle = this.leader.appliedIndex === this.commitIndex;
      if (isIdle && this.commitIndex < entries.length && dice.oneIn(2))
        this.leader.sealEarly(this.commitIndex + 1);
      if (hasElections && round < 20 && dice.oneIn(20)) {
        entries.length = dice.between(this.commitIndex, entries.length);
        this.leader = dice.pick(readers);
        this.term++;
        this.append(undefined);
      }
      this.commitIndex = dice.between(this.commitIndex, entries.length);
      for (const reader of readers) if (!dice.oneIn(4)) reader.catchUp();
      this.clock.advance(50);
    }
  }
}
