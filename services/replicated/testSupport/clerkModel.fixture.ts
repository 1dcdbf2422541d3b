/**
 * A chart whose events say what it must do, and a model of its instances without XState. The model
 * follows the manual, and `semanticsVersions.ts` for the entries of earlier releases.
 */
import { type AnyStateMachine, assign, cancel, createMachine, raise } from 'xstate';
import { burn } from '../../../testSupport/actorProbes/simulatedInterrupter.js';
import { limits } from '../model/limits.js';
import { copyJson } from '../model/packing/pack.js';
import { messageLimits } from '../model/state/outbox.js';
import { now } from '../sandbox/stepContext.js';
import { activity } from '../step/activity.js';
import { instance } from '../step/messages/instanceLogic.js';
import { reply } from '../step/messages/reply.js';
import { sendToInstance } from '../step/messages/sendToInstance.js';

export interface Order {
  readonly type: string;
  readonly tag: string;
  /** The delay of `later`, the duration of `burn`, or the time until which `fail` throws. */
  readonly ms?: number;
  readonly to?: string;
  readonly inner?: Order;
  /** For the error of a child: what `retry` sends if the parent does not handle it. */
  readonly onRetry?: readonly Letter[] | undefined;
}

export const clerkKeptMs = 8;
/** The key of an instance in another group. */
export const remoteKey = 'far';
/** The key of an instance whose start throws. */
export const badKey = 'bad';

const handlesErrorsAt = (ms: number): boolean => ms % 3 === 0;

/** `suffix` is added to each note, which makes an edited chart. */
export function clerkChart(hasLinks: boolean, suffix: string, use = burn): AnyStateMachine {
  const noting = (textOf: (event: any) => string): unknown =>
    assign(({ context, event }: any) => ({ notes: [...context.notes, textOf(event) + suffix] }));
  const [note, inner] = [noting(({ tag }) => tag), ({ event }: any) => event.inner];
  const telling = (options: object): object => ({
    actions: sendToInstance('m', ({ event }: any) => event.to, inner, options),
  });
  const misbehave = noting(({ type, tag, ms }) => {
    if (type === 'burn') use(ms);
    else if (now() < ms) throw new Error(type === 'fail' ? 'no' : 'no; try again later');
    return tag;
  });
  const onDone = { target: 'idle', actions: noting(() => 'done') };
  const onError = {
    guard: () => handlesErrorsAt(now()),
    target: 'idle',
    actions: noting(({ error }) => error.code),
  };
  const src = instance('m', ({ input }: any) => input);
  const hiring = { invoke: { src, input: ({ event }: any) => event.to, onDone, onError } };
  const on = {
    note: { actions: note },
    fail: { actions: misbehave },
    pretend: { actions: misbehave },
    burn: { actions: misbehave },
    later: { actions: raise(inner, { id: 'x', delay: ({ event }: any) => event.ms }) },
    cancel: { actions: cancel('x') },
    ask: { actions: reply(({ event }: any) => event.tag) },
    tell: telling({}),
    insist: telling({ returnUnhandled: true }),
    visit: telling({ create: false }),
    work: '.working',
    end: '.ended',
    '@undelivered': { actions: noting(({ reason, event }) => `${reason} ${event.tag}`) },
    '@lateOutput': { actions: noting(() => 'late') },
    '@cancelled': { actions: noting(() => 'cancelled') },
    ...(hasLinks && { hire: '.hiring' }),
  };
  const states = {
    idle: {},
    working: { invoke: { src: 'work', onDone } },
    ended: { type: 'final' },
    ...(hasLinks && { hiring }),
  };
  const actors = { work: activity(async () => {}) };
  const context = ({ input }: any): object =>
    (input.key ?? input) === badKey ? input.no.field : { notes: [] };
  return createMachine({ context, initial: 'idle', on, states } as never, { actors });
}

interface Alarm {
  readonly dueMs: number;
  readonly serial: number;
  /** Absent for the removal of a final instance. */
  readonly order?: Order;
  firesMs: number;
  isNamed: boolean;
}

export interface Task {
  /** Copied from the store, which assigns it. */
  number?: number | undefined;
  claim?: { readonly term: number; readonly token: number; reports: number } | undefined;
  checkpoint?: unknown;
  failures: number;
  interruptions: number;
}

export interface Letter {
  readonly from: string;
  readonly to: string;
  readonly kind: 'tell' | 'insist' | 'visit' | 'bounce' | 'start' | 'cancel' | 'outcome' | 'wakeUp';
  readonly order: Order;
  readonly link?: number;
  readonly heldMs?: number;
  readonly isRetried?: boolean;
  /** Set on the output of a child that has not been cancelled. */
  readonly isAwaited?: boolean;
  /** For a bounce: its reason, and what goes back to the receiver if the sender has ended. */
  readonly reason?: string;
  readonly original?: Letter | undefined;
  readonly isDeclined?: boolean;
  readonly hasThrown?: boolean;
  readonly isDead?: boolean;
  readonly isKept?: boolean;
  /** The failure of the receiver that has caused the bounce. Each failure is another object. */
  readonly failure?: Order | undefined;
}

export interface Clerk {
  status: 'active' | 'done' | 'error';
  value: string;
  readonly notes: string[];
  alarms: Alarm[];
  task?: Task | undefined;
  /** What `retry` delivers. */
  failure?: Order | undefined;
  /** Set while the instance is paused. From feature level 8 on, it stays empty. */
  inbox?: Letter[] | undefined;
  isCatchingUp?: boolean;
  parent?: { readonly to: string; readonly link: number; readonly isCancelled?: true };
  child?: Clerk['parent'] | undefined;
}

/** Its message is the reason of the rejection. */
export class Denial extends Error {}
/** A denial after which a timer, a message or an outcome waits. */
export class Delay extends Denial {}

export const noOrder: Order = { type: 'unknown', tag: '' };
export const newClerk = (): Clerk => ({ status: 'active', value: 'idle', notes: [], alarms: [] });
export const isLive = ({ inbox, failure }: Clerk): boolean => !inbox && !failure;
export const isNotice = ({ kind }: Letter): boolean =>
  ['bounce', 'cancel', 'outcome'].includes(kind);
export const isSamePair = (a: Letter, b: Letter): boolean => a.from === b.from && a.to === b.to;
const byDeadline = (a: Alarm, b: Alarm): number => a.dueMs - b.dueMs || a.serial - b.serial;

export function orDenial<T>(run: () => T): T | Denial {
  try {
    return run();
  } catch (error) {
    if (error instanceof Denial) return error;
    throw error;
  }
}

function without(alarms: readonly Alarm[], gone: Alarm | undefined): Alarm[] {
  const others = alarms.filter((it) => it !== gone);
  return gone?.isNamed ? others.map((it) => ({ ...it, isNamed: false })) : others;
}

export class ClerkModel {
  readonly clerks = new Map<string, Clerk>();
  /** The keys of the instances that have ended and were removed, from feature level 10 on. */
  readonly usedKeys = new Set<string>();
  rules = 1;
  nowMs = 0;
  outbox: Letter[] = [];
  parked: Letter[] = [];
  /** Whether the entry has used up its budget, and whether a slow step of a client does so. */
  isSpent = false;
  endsWhenSlow = false;
  /** The length at which the outbox is full for the current steps. Only 1 is ever reached. */
  outboxMax: number = messageLimits.outboxLengthMax;
  /** The causes that the current entry adds to histories, each after its key. */
  recorded: string[] = [];
  protected sent: Letter[] = [];
  #serial = 0;

  /** Returns whether the order was handled. Has no effect if it throws. */
  step(key: string, before: Clerk, order: Order): boolean {
    const [clerk, { type, tag, ms = 0, to = '', inner = noOrder }] = [copyJson(before), order];
    const letters: Omit<Letter, 'from'>[] = [];
    this.#assertAccepts(clerk, order);
    if (['note', 'fail', 'pretend', 'burn', 'finish'].includes(type)) clerk.notes.push(tag);
    if (type === 'cancel' || (type === 'later' && this.rules === 1))
      clerk.alarms = without(
        clerk.alarms,
        clerk.alarms.findLast((it) => it.isNamed),
      );
    if (type === 'later') clerk.alarms.push({ ...this.alarm(ms), order: inner, isNamed: true });
    if (type === 'tell' || type === 'insist' || type === 'visit')
      letters.push({ to, kind: this.rules < 5 ? 'tell' : type, order: inner });
    const value = { work: 'working', end: 'ended', hire: 'hiring', finish: 'idle' }[type];
    if (value !== undefined) {
      if (clerk.child && type !== 'finish') letters.push(cancellationOf(clerk));
      clerk.value = value;
      clerk.task = type === 'work' ? { failures: 0, interruptions: 0 } : undefined;
      clerk.child = type === 'hire' ? { to, link: ++this.#serial } : undefined;
      if (clerk.child) letters.push({ ...clerk.child, kind: 'start', order: noOrder });
    }
    if (type === 'end' || type === 'crash') {
      clerk.status = type === 'end' ? 'done' : 'error';
      clerk.alarms = [this.alarm(clerkKeptMs)];
    }
    const isFull =
      this.outbox.length >= (this.rules < 5 ? messageLimits.outboxLengthMax : this.outboxMax);
    if (letters.length > 0 && isFull) throw this.#shortage();
    for (const letter of letters) this.sent.push({ ...letter, from: key });
    if (type === 'end') this.#tellParent(key, clerk.parent, 'done');
    this.clerks.set(key, clerk);
    return type !== 'unknown';
  }

  /** Applies the event of a client or a message. */
  receive(key: string, order: Order, cause = 'message'): boolean {
    if (key === badKey) throw new Denial('needsInput');
    if (this.usedKeys.has(key)) throw new Denial('ended');
    const [clerk, isNew] = [this.clerks.get(key) ?? newClerk(), !this.clerks.has(key)];
    const result = orDenial(() => this.step(key, clerk, order));
    if (result instanceof Denial && result.message === 'timedOut')
      this.fail(key, clerk, this.rules < 7 ? order : noOrder);
    if (isNew && typeof result === 'boolean') this.record(key, 'start');
    if (clerk.status === 'active' && !clerk.failure && !(result instanceof Delay))
      this.record(key, cause);
    if (typeof result === 'boolean') return result;
    throw result;
  }

  /** Applies an event that has no sender to be told. Returns false if it must wait. */
  impose(key: string, clerk: Clerk, order: Order, cause: string): boolean {
    const result = orDenial(() => this.step(key, clerk, order));
    if (result instanceof Delay) return false;
    if (result instanceof Denial) this.fail(key, clerk, order);
    this.record(key, cause);
    return true;
  }

  record(key: string, cause: string): void {
    if (this.rules >= 5 && this.clerks.has(key)) this.recorded.push(`${key} ${cause}`);
  }

  fail(key: string, clerk: Clerk, failure: Order): void {
    this.clerks.set(key, this.rules === 1 ? clerk : { ...clerk, failure: { ...failure } });
    this.#tellParent(key, clerk.parent, 'INSTANCE_FAILED', []);
  }

  retry(key: string): void {
    const { failure, ...clerk } = this.clerks.get(key) ?? newClerk();
    if (clerk.inbox) throw new Denial('paused');
    if (!failure || clerk.status !== 'active')
      throw new Denial(this.rules < 7 ? 'threw' : 'invalid');
    clerk.task &&= { failures: 0, interruptions: 0, checkpoint: clerk.task.checkpoint };
    const result = orDenial(() =>
      this.step(key, clerk, this.#awaitsChild(failure) ? noOrder : failure),
    );
    if (!(result instanceof Delay)) this.record(key, 'retry');
    if (result instanceof Denial) throw result;
    this.unpark(key, true);
  }

  forget(key: string, _hasExpired = false): void {
    const clerk = this.clerks.get(key) ?? newClerk();
    if (clerk.child) this.sent.push({ ...cancellationOf(clerk), from: key });
    if (clerk.status !== 'done') this.#tellParent(key, clerk.parent, 'INSTANCE_FORGOTTEN');
    this.clerks.delete(key);
    this.usedKeys.delete(key);
    this.recorded = this.recorded.filter((it) => !it.startsWith(key));
    for (const letter of clerk.inbox ?? []) this.bounce(letter, 'final');
    this.unpark(key);
  }

  alarm(ms: number): Alarm {
    const dueMs = this.nowMs + ms;
    return { dueMs, firesMs: dueMs, serial: ++this.#serial, isNamed: false };
  }

  /** The timers that may fire, in their order. */
  get alarms(): (Alarm & { readonly key: string })[] {
    return [...this.clerks]
      .flatMap(([key, clerk]) => (isLive(clerk) ? clerk.alarms.map((it) => ({ ...it, key })) : []))
      .sort((a, b) => a.firesMs - b.firesMs || byDeadline(a, b));
  }

  fireDue(countMax: number): void {
    const serialMax = this.#serial;
    for (let count = 0; count < countMax && !this.isSpent; count++) {
      const [next] = this.alarms;
      if (next && next.firesMs <= this.nowMs && next.serial <= serialMax)
        this.#fire(next.key, next);
    }
  }

  /** No event overtakes a timer of its instance that was due at its arrival. */
  fireOwn(key: string, heldMs?: number): void {
    const { inbox, alarms } = this.clerks.get(key) ?? newClerk();
    if (inbox) throw new Delay('paused');
    for (const alarm of alarms.toSorted(byDeadline)) {
      const isDue = alarm.dueMs <= (heldMs ?? this.nowMs) && (alarm.order || !heldMs);
      if (isDue && !this.#fire(key, alarm)) throw new Delay('overloaded');
    }
  }

  /** Returns false if the message must wait. */
  deliver(letter: Letter): boolean {
    const [{ to, kind, order }, { outboxLengthMax, outboxLengthForRepliesMax }] = [
      letter,
      messageLimits,
    ];
    const clerk = this.clerks.get(to);
    if (clerk?.inbox && kind !== 'start')
      return clerk.inbox.push({ ...letter, heldMs: this.nowMs }) > 0;
    if (kind === 'bounce' && this.rules >= 5 && this.outbox.length >= outboxLengthForRepliesMax)
      return false;
    this.outboxMax = isNotice(letter) ? Infinity : outboxLengthForRepliesMax;
    const result = orDenial(() => {
      if (!clerk?.inbox) this.fireOwn(to, letter.heldMs);
      if (kind === 'bounce' && this.rules < 5) return clerk && this.receive(to, order);
      return isNotice(letter) || kind === 'start'
        ? this.deliverNotice(letter)
        : this.#deliverEvent(letter);
    });
    this.outboxMax = outboxLengthMax;
    return !(result instanceof Delay);
  }

  finishEntry(): void {
    for (let depth = 1; this.sent.length > 0; depth++) {
      const isCut = this.rules >= 5 && depth > messageLimits.chainLengthMax;
      for (const { heldMs: _, ...letter } of this.sent.splice(0)) {
        const isBehind = this.outbox.some((it) => isSamePair(it, letter));
        if (isCut || isBehind || this.isSpent || letter.to === remoteKey || !this.deliver(letter))
          this.outbox.push(letter);
      }
    }
    this.isSpent = false;
  }

  #assertAccepts({ failure, status }: Clerk, { type, tag, ms = 0 }: Order): void {
    if (failure || status !== 'active') throw new Denial(failure ? 'failed' : 'ended');
    if ((type === 'fail' || type === 'pretend') && this.nowMs < ms)
      throw new Denial(type === 'pretend' && this.rules < 7 ? 'overloaded' : 'threw');
    if ((type === 'ask' || type === 'visit') && this.rules < 7) throw this.#shortage();
    if (type === 'finish' && tag !== 'done' && !handlesErrorsAt(this.nowMs))
      throw new Denial('threw');
    if (type !== 'burn') return;
    this.isSpent ||= ms > limits.stepTimeoutMs ? this.rules >= 6 : this.endsWhenSlow && ms >= 100;
    if (ms > limits.stepTimeoutMs) throw new Denial('timedOut');
  }

  #shortage(): Denial {
    return new (this.rules < 5 ? Denial : Delay)('overloaded');
  }

  #fire(key: string, { serial, order }: Alarm): boolean {
    const clerk = this.clerks.get(key);
    const alarm = clerk?.alarms.find((it) => it.serial === serial);
    if (!clerk || !alarm || clerk.failure) return true;
    if (order === undefined) {
      if (clerk.status === 'error' && this.rules > 1)
        this.fail(key, { ...clerk, alarms: [] }, noOrder);
      else this.forget(key, true);
      if (this.rules >= 10 && !this.clerks.has(key)) this.usedKeys.add(key);
      return true;
    }
    if (this.impose(key, { ...clerk, alarms: without(clerk.alarms, alarm) }, order, 'timer'))
      return true;
    for (const it of clerk.alarms) it.firesMs = Math.max(it.dueMs, this.nowMs + limits.timerHoldMs);
    return false;
  }

  #deliverEvent(letter: Letter): void {
    const { to, kind, order } = letter;
    if (kind === 'visit' && !this.clerks.has(to) && !this.usedKeys.has(to))
      return this.reject(letter, 'missing');
    const result = orDenial(() => this.receive(to, order));
    if (
      result === false &&
      (this.rules >= 10 || kind === 'insist' || letter.isDead || letter.isKept)
    )
      this.reject(letter, 'unhandled');
    if (result instanceof Delay) throw result;
    if (typeof result === 'boolean') return;
    const reason = result.message === 'ended' ? 'final' : 'threw';
    this.reject(
      letter,
      this.clerks.get(to)?.failure ? 'failed' : reason,
      result.message !== 'failed',
    );
  }

  protected reject(letter: Letter, reason: string, _hasThrown?: boolean): void {
    this.bounce(letter, reason);
  }

  protected deliverNotice(letter: Letter): void {
    const { from, to, kind, link, order } = letter;
    const [clerk, parent] = [this.clerks.get(to), { to: from, link: link! }];
    if (kind === 'start') {
      const isTaken = clerk !== undefined || this.usedKeys.has(to);
      if (isTaken || to === badKey)
        return this.#tellParent(to, parent, isTaken ? 'INSTANCE_EXISTS' : 'INSTANCE_FAILED', [
          letter,
        ]);
      this.clerks.set(to, { ...newClerk(), parent });
      return this.record(to, 'start');
    }
    if (link && link !== clerk?.[kind === 'cancel' ? 'parent' : 'child']?.link) return;
    if (clerk?.failure) this.parked.push({ ...letter, from: to });
    else if (clerk?.status === 'active' && !(letter.isRetried && this.#awaitsChild(order)))
      this.impose(to, clerk, order, 'message');
  }

  /** A retried parent that still does not handle an error awaits its child, or starts it again. */
  #awaitsChild({ onRetry }: Order): boolean {
    if (!onRetry || handlesErrorsAt(this.nowMs)) return false;
    for (const letter of onRetry) this.sent.push(letter);
    return true;
  }

  protected bounce(letter: Letter, reason: string, original?: Letter): void {
    const order = { type: 'note', tag: `${reason} ${letter.order.tag}` };
    if (letter.kind === 'bounce') this.sent.push({ ...letter, from: letter.to });
    else if (!letter.link)
      this.sent.push({ from: letter.to, to: letter.from, kind: 'bounce', order, reason, original });
  }

  #tellParent(from: string, parent: Clerk['parent'], tag: string, onRetry?: Letter[]): void {
    if (parent)
      this.sent.push({
        ...parent,
        from,
        kind: 'outcome',
        isAwaited: tag === 'done' && !parent.isCancelled,
        order: { type: 'finish', tag, onRetry },
      });
  }

  protected unpark(key: string, isRetried = false): void {
    this.sent = this.sent.concat(
      this.parked.filter(({ to }) => to === key).map((it) => ({ ...it, isRetried })),
    );
    this.parked = this.parked.filter(({ to }) => to !== key);
  }
}

function cancellationOf({ child }: Clerk): Omit<Letter, 'from'> {
  return { ...child!, kind: 'cancel', order: { type: 'note', tag: 'cancelled' } };
}
