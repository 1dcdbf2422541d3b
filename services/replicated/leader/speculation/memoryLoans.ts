/**
 * Lends the last memory of a full group to accepted work, without deadlock. The technique is that
 * of network switches: a buffer pool for each hop, with dynamic thresholds.
 *
 * Each kind of work, a transition or an activity, has an account. The growth of an instance is a
 * debt of that account until the instance shrinks or is removed. An account may owe as much as is
 * still free, so work that never ends leaves memory to all other kinds.
 *
 * Instances in a loop could share out an account before any of them ends. So only a few of them
 * (finishers) get its second half, and the first of those goes on even if nothing is left.
 * The instances that it awaits have spare accounts (`linkWaits.ts`). The loan of a child instance
 * lasts until its output has left the outbox.
 *
 * The progress of an attempt takes no loan of its own: it would wait for a finisher, which may need
 * the slot of that attempt. It counts as part of the outcome, and a few attempts report at once.
 */
import { limits } from '../../model/limits.js';
import {
  type Activity,
  digestOf,
  formatDigest,
  liveActivitiesOf,
} from '../../model/state/instance.js';
import { bytesOf, type SizedInstance } from '../../model/state/instanceBytes.js';
import { labelOfInstance } from '../../model/state/instanceIndex.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { Blocker } from './linkWaits.js';

/** Further kinds of work share one account. */
const accountsMax = 64;
/** It also stops an endless recursion of child instances. */
const spareAccountsMax = 64;
/** The growth of further instances is owed until the shortage ends. */
const loansMax = 50_000;
/** It exceeds the largest state, and stops a first finisher that only sends messages. */
const loanBytesMax = 4 * 1024 * 1024;

interface Account {
  readonly name: string;
  owedBytes: number;
  /** Oldest first. One that has ended stays until it is removed. */
  readonly finishers: Set<Loan>;
  activeFinisherCount: number;
  /** The running attempts, by the number of their activity. */
  readonly attempts: Map<number, Pick<Activity, 'failures'> & { readonly address: string }>;
  /** The attempts that may report progress until they end, by the number of their activity. */
  readonly streams: Map<number, Stream>;
}

interface Stream {
  readonly address: string;
  readonly token: number;
  /** The process that runs the attempt: the id of a worker, or the term of a leader. */
  readonly runner: string | number;
  sentBytes: number;
}

interface Loan {
  readonly address: string;
  readonly debts: Map<Account, number>;
  owedBytes: number;
  /** The debt when the outcome of a child last arrived. `loanBytesMax` counts from there. */
  owedAtOutcomeBytes: number;
  /** The latest known size of the instance. */
  instanceBytes: number;
  /** The store's version before the latest step that was admitted. The step may be uncommitted. */
  version: number;
  /** The account that pays for further growth. */
  account: Account;
  role: 'borrower' | 'finisher' | 'endedFinisher';
  /** Set once the instance has sent a large output to this parent. */
  parent?: string;
}

export interface LoanRequest {
  /** Names the account. */
  readonly work: unknown;
  readonly address: string;
  readonly store: InstanceStore;
  /** The memory that the group may still take. */
  readonly freeBytes: number;
  /** The blocked accounts that wait for this work. */
  readonly awaitedBy?: readonly string[];
  /** Whether the step is granted in any case, since it only moves data out of an outbox. */
  readonly isUrgent?: boolean;
}

export class MemoryLoans {
  /** The growth of all borrowers, less all that they have freed. */
  netBytes = 0;
  /** The highest `version` of a loan. */
  version = 0;
  readonly #accounts = new Map<unknown, Account>();
  readonly #spareAccounts = new Map<string, Account>();
  readonly #loans = new Map<string, Loan>();
  /** The loans of removed children whose outputs still wait. */
  readonly #undelivered = new Set<Loan>();

  /** Returns whether a step may be stored. `sentBytes` is what its messages add to a backlog. */
  admitStep(request: LoanRequest, draft: SizedInstance, sentBytes: number): boolean {
    const loan = this.#loanFor(request);
    const bytes = sizeOf(draft);
    if (!this.#grant(loan, request, bytes - loan.instanceBytes + sentBytes)) return false;
    this.#resize(loan, bytes);
    this.#charge(loan, sentBytes);
    loan.version = request.store.revision;
    this.version = Math.max(this.version, loan.version);
    if (loan.role === 'borrower' && this.#loans.size > loansMax) this.#loans.delete(loan.address);
    return true;
  }

  /** Returns whether an attempt may start. Its outcome has an unknown size, so few run at once. */
  admitAttempt(request: LoanRequest, { number, failures = 0 }: Activity): boolean {
    const { address, store, work } = request;
    const { attempts } = this.#accountOf(work);
    if (attempts.size >= limits.finishersMax) {
      for (const [other, attempt] of attempts) {
        const now = liveActivitiesOf(store.get(attempt.address)).find((it) => it.number === other);
        if (now === undefined || (now.failures ?? 0) !== attempt.failures) attempts.delete(other);
      }
    }
    if (attempts.size >= limits.finishersMax && !attempts.has(number)) return false;
    if (!this.#grant(this.#loanFor(request), request, 0)) return false;
    attempts.set(number, { address, failures });
    return true;
  }

  /** Returns whether the event or checkpoint of a running attempt may be stored. */
  admitProgress(request: LoanRequest, { number, claim }: Activity, sentBytes: number): boolean {
    const { address, store, work } = request;
    const { streams } = this.#accountOf(work);
    const { token, worker, term } = claim!;
    const runner = worker ?? term;
    if (streams.get(number)?.token !== token) {
      // Each process has its own places. The attempts of a lost worker or a former leader keep
      // theirs until they start again, and for that they need the slots of the running attempts.
      let count = 0;
      for (const [other, stream] of streams) {
        const now = liveActivitiesOf(store.get(stream.address)).find((it) => it.number === other);
        if (now?.claim?.token !== stream.token) streams.delete(other);
        else if (stream.runner === runner) count++;
      }
      if (count >= limits.finishersMax) return false;
      streams.set(number, { address, token, runner, sentBytes: 0 });
    }
    const stream = streams.get(number)!;
    if (sentBytes > 0 && stream.sentBytes >= limits.stateLengthMax) return false;
    stream.sentBytes += sentBytes;
    this.onSent(address, sentBytes);
    return true;
  }

  /** Returns the instances that may start an attempt although the next one in line may not. */
  *preferred(work: unknown): Generator<string> {
    // An admitted attempt waits again if its claim is lost.
    yield* [...this.#accountOf(work).attempts.values()].map(({ address }) => address);
    for (const { finishers } of this.#allAccounts)
      for (const { address, role } of finishers) if (role === 'finisher') yield address;
  }

  /** Whether other work may wait for the end of this instance. */
  isFirstFinisher(address: string): boolean {
    const [first] = this.#loans.get(address)?.account.finishers ?? [];
    return first?.address === address;
  }

  /** Counts the messages of an activity's outcome or progress. */
  onSent(address: string, bytes: number): void {
    const loan = this.#loans.get(address);
    if (loan !== undefined) this.#charge(loan, bytes);
  }

  /** The outcome of a child shows that the starts that its parent has sent are being consumed. */
  onOutcome(parent: string): void {
    const loan = this.#loans.get(parent);
    if (loan !== undefined) loan.owedAtOutcomeBytes = loan.owedBytes;
  }

  onLargeOutput(address: string, parent: string): void {
    const loan = this.#loans.get(address);
    if (loan !== undefined) loan.parent = parent;
  }

  /** Repays the loans of delivered outputs, and returns the first finishers. */
  findBlockers(store: InstanceStore): Blocker[] {
    for (const { address } of this.#undelivered) this.settle(address, store);
    for (const [name, { owedBytes, finishers }] of this.#spareAccounts)
      if (owedBytes === 0 && finishers.size === 0) this.#spareAccounts.delete(name);
    return this.#allAccounts.flatMap(({ name: account, finishers: [first] }) => {
      const parent = first && this.#undelivered.has(first) ? first.parent : undefined;
      return first === undefined ? [] : { account, address: first.address, parent };
    });
  }

  get #allAccounts(): Account[] {
    return [...this.#accounts.values(), ...this.#spareAccounts.values()];
  }

  /** Brings an instance's loan up to date with the store. */
  settle(address: string, store: InstanceStore): void {
    const loan = this.#loans.get(address);
    if (loan === undefined || store.revision <= loan.version) return;
    const instance = store.get(address);
    if (instance === undefined && loan.parent && store.outbox.hasOutcome(address, loan.parent)) {
      this.#undelivered.add(loan);
      return;
    }
    this.#undelivered.delete(loan);
    this.#resize(loan, sizeOf(instance));
    const isOver =
      instance === undefined || (loan.owedBytes === 0 && liveActivitiesOf(instance).length === 0);
    if (!isOver) {
      if (loan.role !== 'borrower')
        setRole(loan, isRunning(instance) ? 'finisher' : 'endedFinisher');
      return;
    }
    this.#charge(loan, -loan.owedBytes);
    setRole(loan, 'borrower');
    this.#loans.delete(address);
  }

  #grant(loan: Loan, request: LoanRequest, bytes: number): boolean {
    const { store, freeBytes } = request;
    const isExhausted = loan.owedBytes - loan.owedAtOutcomeBytes >= loanBytesMax;
    if (isExhausted || limits.finishersMax < 1) return false;
    const hasRoom = ({ owedBytes }: Account): boolean => owedBytes + bytes < freeBytes;
    if (loan.role !== 'borrower') {
      const [first] = loan.account.finishers;
      const isSmall = loan.owedBytes + bytes < freeBytes / limits.finishersMax;
      if (first === loan || isSmall || hasRoom(loan.account)) return true;
    }
    for (const account of this.#accountsFor(request)) {
      const needsPlace = account.owedBytes + bytes >= freeBytes / 2;
      if (needsPlace) {
        const [first] = account.finishers;
        // The step that gave the first one its place may never have been committed.
        if (first !== undefined) this.settle(first.address, store);
        const hasPlace = hasRoom(account) && account.activeFinisherCount < limits.finishersMax;
        if (!hasPlace && account.finishers.size > 0 && request.isUrgent !== true) continue;
      }
      if (loan.account !== account || !needsPlace) setRole(loan, 'borrower');
      loan.account = account;
      if (needsPlace) setRole(loan, 'finisher');
      this.#loans.set(loan.address, loan);
      return true;
    }
    return false;
  }

  /** Iterates over the work's own account, and then its spare ones. */
  *#accountsFor({ work, awaitedBy = [] }: LoanRequest): Generator<Account> {
    const [own, spares] = [this.#accountOf(work), this.#spareAccounts];
    yield own;
    for (const blocked of awaitedBy) {
      const name = nameOf(blocked, own.name);
      if (!spares.has(name) && spares.size < spareAccountsMax)
        spares.set(name, createAccount(name));
      if (spares.has(name)) yield spares.get(name)!;
    }
  }

  #resize(loan: Loan, bytes: number): void {
    this.#charge(loan, bytes - loan.instanceBytes);
    loan.instanceBytes = bytes;
  }

  /** Adds a debt. A negative amount repays the loan's debts. */
  #charge(loan: Loan, bytes: number): void {
    this.netBytes += bytes;
    let restBytes = bytes;
    for (const account of bytes > 0 ? [loan.account] : loan.debts.keys()) {
      const debt = loan.debts.get(account) ?? 0;
      const change = Math.max(restBytes, -debt);
      loan.debts.set(account, debt + change);
      loan.owedBytes += change;
      account.owedBytes += change;
      restBytes -= change;
    }
  }

  #loanFor({ address, store, work }: LoanRequest): Loan {
    return (
      this.#loans.get(address) ?? {
        address,
        debts: new Map(),
        owedBytes: 0,
        owedAtOutcomeBytes: 0,
        instanceBytes: sizeOf(store.get(address)),
        version: 0,
        account: this.#accountOf(work),
        role: 'borrower',
      }
    );
  }

  #accountOf(work: unknown): Account {
    const accounts = this.#accounts;
    const key = accounts.has(work) || accounts.size < accountsMax ? work : undefined;
    if (!accounts.has(key))
      accounts.set(key, createAccount(nameOf('', typeof key === 'string' ? key : accounts.size)));
    return accounts.get(key)!;
  }
}

function createAccount(name: string): Account {
  const [finishers, attempts, streams] = [new Set<Loan>(), new Map(), new Map()];
  return { name, owedBytes: 0, finishers, activeFinisherCount: 0, attempts, streams };
}

/** A digest keeps the names short along a chain of spare accounts. */
function nameOf(blocked: string, work: string | number): string {
  return formatDigest(digestOf(blocked, ` ${work}`));
}

function setRole(loan: Loan, role: Loan['role']): void {
  const { account } = loan;
  account.activeFinisherCount += Number(role === 'finisher') - Number(loan.role === 'finisher');
  if (role === 'borrower') account.finishers.delete(loan);
  else account.finishers.add(loan);
  loan.role = role;
}

function isRunning(instance: SizedInstance): boolean {
  return !instance.failure && labelOfInstance(instance).startsWith('{"status":"active"');
}

const sizes = new WeakMap<SizedInstance, number>();

/** A longer name of a state is no growth. */
export function sizeOf(instance: SizedInstance | undefined): number {
  if (instance === undefined) return 0;
  if (!sizes.has(instance))
    sizes.set(instance, bytesOf(instance) - labelOfInstance(instance).length);
  return sizes.get(instance)!;
}
