/**
 * The invariants that hold for any replicated machines, on each server and between two entries.
 * Every search of actors wraps its state machines in an audit. `storeChecks.ts` has the checks that
 * read all instances, which run only now and then.
 */
import type { LogAhead } from '../../actors/applying/logAhead.js';
import type { StateMachine } from '../../actors/applying/stateMachine.js';
import { boundMembers } from '../../services/platform/sharding/shardable/delegateMembers.js';
import { attachSearch, type Searchable } from '../../services/replicated/leader/searchHooks.js';
import { entryKeyOf } from '../../services/replicated/log/results/entryKey.js';
import { callsAt } from '../../services/replicated/log/results/seals.js';
import { storedKindOf } from '../../services/replicated/model/state/commandCodec.js';
import type { InstanceStore } from '../../services/replicated/model/state/instanceStore.js';
import type { ResultsCommand } from '../../services/replicated/model/systemCommand.js';
import type { GroupsLaw } from '../../sim/groups/groupsLaw.js';
import { Dice } from '../runs/dice.js';
import {
  beginSnapshotCheck,
  checkBookkeeping,
  checkMove,
  checkScan,
  checkSpeculation,
} from './storeChecks.js';

const replicaLaw = 'Replicas Hold the Same Instances';
const sentences = {
  'Only Committed Results Apply': 'No server applies a step before its seal is committed.',
  [replicaLaw]: 'All servers have the same state at the same entry.',
  'Bookkeeping Matches the Instances': 'Timer queues, sizes and digests equal recomputed ones.',
  'Lists Match a Full Scan': 'A list or a count has exactly the instances that match its filter.',
  'Snapshots Hold All Instances': 'A snapshot restores the state of the moment at which it began.',
  'Moves Carry All Data': 'A group that imports all shards has all the data of their source.',
} as const;

export type AuditLaw = keyof typeof sentences;

/** The kinds of command that always need a seal. A client's single event has no kind. */
const steppingKinds = new Set<unknown>([
  undefined,
  'send',
  'batch',
  'settle',
  'deliver',
  'deliverExtended',
  'deliverAsks',
  'repair',
]);

export class ReplicaAudit {
  /** The first violation of each invariant. */
  readonly violations = new Map<AuditLaw, string>();
  readonly #dice: Dice;
  readonly #interval: number;
  readonly #summaries = new Map<string, string>();

  /** The costly checks run after one in `interval` changes of a server. */
  constructor(seed: number, interval: number) {
    this.#dice = new Dice(seed);
    this.#interval = interval;
  }

  get laws(): GroupsLaw[] {
    return Object.entries(sentences).map(([name, sentence]) => ({
      name,
      sentence,
      watch: () => ({
        sometimes: {},
        appliedIn: ({ machine, index, group }) => {
          if (name === replicaLaw) this.compare(machine, `entry ${index} of ${group}`);
          return this.violations.get(name as AuditLaw);
        },
      }),
    }));
  }

  /** Compares a server with the others at this position. Its process must not be dying. */
  compare(machine: object, position: string): void {
    const summary = summaryOf((machine as Searchable)[attachSearch]().store);
    const other = this.#summaries.get(position) ?? summary;
    this.#summaries.set(position, other);
    if (other !== summary) this.#report(replicaLaw, `${position} has ${other} and ${summary}`);
  }

  wrap<M extends StateMachine<any, any, any, any>>(machine: M, group = 'the group'): M {
    const views = (machine as unknown as Searchable)[attachSearch]();
    let [lastIndex, lastSummary] = [0, ''];
    let finishSnapshotCheck: (() => string | undefined) | undefined;
    const audit = (): void => {
      const [{ store }, dice] = [views, this.#dice];
      const summary = summaryOf(store);
      if (summary === lastSummary) return;
      lastSummary = summary;
      // A run is too short to fill the usual queue, after which instances become idle.
      store.idle.lengthMax = (lastIndex % 3) * 500;
      this.#report('Snapshots Hold All Instances', finishSnapshotCheck?.());
      finishSnapshotCheck = undefined;
      if (!dice.oneIn(this.#interval)) return;
      this.#report(
        'Bookkeeping Matches the Instances',
        checkBookkeeping(store) ?? checkSpeculation(store),
      );
      this.#report('Lists Match a Full Scan', checkScan(views, dice));
      if (dice.oneIn(2)) finishSnapshotCheck = beginSnapshotCheck(store, machine.snapshot());
      else if (dice.oneIn(3)) this.#report('Moves Carry All Data', checkMove(store, dice));
    };
    const lookAhead = (log: LogAhead<unknown>) => {
      const admit = machine.lookAhead!(log);
      return (index: number): boolean => {
        if (index !== lastIndex) audit();
        lastIndex = index;
        const mustWait = lacksCommittedSeal(log, views.store, index);
        const isAdmitted = admit(index);
        if (isAdmitted && mustWait) {
          const problem = `a ${log.role()} server applies entry ${index} of ${group}`;
          this.#report('Only Committed Results Apply', `${problem} at commit ${log.commitIndex()}`);
        }
        return isAdmitted;
      };
    };
    return Object.assign(boundMembers(machine), { lookAhead });
  }

  #report(law: AuditLaw, problem: string | undefined): void {
    if (problem !== undefined && !this.violations.has(law)) this.violations.set(law, problem);
  }
}

function summaryOf({ counters, digest, receipts, outbox, timerCount }: InstanceStore): string {
  const charts = counters.charts?.packed.active.id;
  const sizes = { receiptBytes: receipts.bytes, outboxLength: outbox.length, timerCount };
  return JSON.stringify({ ...counters, charts, digest, ...sizes });
}

/** Whether the next entry has steps, and no committed seal was made for the present state. */
function lacksCommittedSeal(log: LogAhead<unknown>, store: InstanceStore, index: number): boolean {
  if (!store.logsResults) return false;
  const [entry, calls] = [log.entryAt(index)!, callsAt(log, index)];
  const hasSteps = calls.commands.some((command) =>
    command === undefined
      ? store.hasDueTimer(entry.stampMs)
      : steppingKinds.has(storedKindOf(command)),
  );
  if (!hasSteps) return false;
  for (let later = index + 1; later <= log.commitIndex(); later++) {
    const seal = log.decisionAt(later) as ResultsCommand | undefined;
    if (storedKindOf(seal) !== 'results') continue;
    if (seal!.entries[index - seal!.index]?.[0] === entryKeyOf(store, entry, calls)) return false;
  }
  return true;
}
