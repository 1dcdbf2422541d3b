/** A small machine, and a sequential model of what the manual says about its instances. */

import {
  type AnyStateMachine,
  assign,
  createMachine,
  enqueueActions,
  forwardTo,
  raise,
} from 'xstate';
import type {
  AdminFilter,
  RepairOperation,
} from '../../../../../../services/platform/operations/admin/actorAdmin.js';
import { sendToInstance } from '../../../../../../services/replicated/step/messages/sendToInstance.js';

export interface AccountEvent {
  readonly type: string;
  readonly [field: string]: any;
}

interface AccountContext {
  readonly owner: string;
  readonly tier: { readonly level: number };
  readonly log: readonly string[];
}

const contextOf = (owner: string): AccountContext => ({ owner, tier: { level: 0 }, log: [] });

/** The change of the context for the events `set`, `trip` and `@undelivered`. */
function updated(context: AccountContext, event: AccountEvent): AccountContext {
  const { type, owner = context.owner, level = context.tier.level, machine, key, reason } = event;
  const line = [type, event['serial'], machine, key, reason, event['event']?.serial].join(' ');
  return { owner, tier: { level }, log: [...context.log, line.trim()] };
}

/** The event `break` sets a timer, whose step throws unless `isFixed` returns true. */
export function createAccount(isFixed: () => boolean): AnyStateMachine {
  const update = assign(({ context, event }: any) => updated(context, event));
  const throwUnless = (isFine: () => boolean) =>
    assign(({ event }: any) => {
      if (isFine()) return {};
      const { text = 'broken', serial } = event;
      throw Object.assign(new Error(text), { name: 'Refused', serial });
    });
  const tell = enqueueActions(({ enqueue, event: { to, messages } }: any) => {
    for (const message of messages) enqueue(sendToInstance('account', to, message));
  });
  const stray = sendToInstance('account', 'stray', { type: 'set' });
  return createMachine({
    context: ({ input }: any) => contextOf(input.owner ?? input.key),
    invoke: { id: 'clerk', src: createMachine({ on: { delegate: { actions: tell } } } as never) },
    initial: 'open',
    on: {
      set: { actions: update },
      '@undelivered': { actions: update },
      tell: { actions: tell },
      delegate: { actions: forwardTo('clerk') },
      throw: {
        actions: [update, stray, raise({ type: 'set' }, { delay: 0 }), throwUnless(() => false)],
      },
      break: { actions: raise({ type: 'trip' }, { delay: 0 }) },
      trip: { actions: [update, throwUnless(isFixed)] },
      close: '.closed',
    },
    states: {
      open: {
        initial: 'low',
        states: { low: { on: { flip: 'high' } }, high: { on: { flip: 'low' } } },
      },
      closed: { type: 'final' },
    },
  } as never);
}

interface Message {
  readonly from: string;
  readonly to: string;
  readonly event: AccountEvent;
}

export interface Account {
  readonly key: string;
  status: 'active' | 'done' | 'error';
  state: 'open.low' | 'open.high' | 'closed';
  context: AccountContext;
  /** The messages that wait while the instance is paused. Undefined unless it is. */
  inbox?: Message[] | undefined;
  /** The returned messages that wait while the instance has failed. */
  readonly parked: Message[];
  readonly history: {
    cause: string;
    event: AccountEvent | undefined;
    state: string;
    mark: string;
  }[];
}

/** An event that no transition takes is `unhandled` in a strict call, and otherwise `ignored`. */
export type Verdict =
  'handled' | 'ignored' | 'unhandled' | 'idReused' | 'threw' | 'final' | 'failed' | 'paused';

interface Receipt {
  readonly event: AccountEvent;
  readonly verdict: Verdict;
  /** The log index of the call, once a result has shown it. */
  index?: number;
}

export function conditionOf({ status, inbox }: Account): string {
  if (status === 'error') return 'failed';
  return inbox === undefined ? 'normal' : 'paused';
}

export class AccountModel {
  readonly accounts = new Map<string, Account>();
  /** The senders of the messages that could not return. */
  readonly deadLetters: string[] = [];
  isFixed = false;
  readonly #ownerOf: (key: string) => string;
  readonly #inFlight: Message[] = [];
  /** The call that has used up each id, by key and id. */
  readonly #receipts = new Map<string, Receipt>();

  constructor(ownerOf: (key: string) => string) {
    this.#ownerOf = ownerOf;
  }

  /** Returns whether it has created the instance. */
  start(key: string, owner = this.#ownerOf(key)): boolean {
    if (this.accounts.has(key)) return false;
    const context = contextOf(owner);
    this.accounts.set(key, {
      key,
      status: 'active',
      state: 'open.low',
      context,
      parked: [],
      history: [],
    });
    this.#record(key, 'start');
    return true;
  }

  /** For a strict call, an ignored event has not used up its id. */
  receiptOf(key: string, id: string | undefined, isStrict = true): Receipt | undefined {
    const receipt = this.#receipts.get(`${key} ${id}`);
    return isStrict && receipt?.verdict === 'ignored' ? undefined : receipt;
  }

  execute(key: string, event: AccountEvent, id: string | undefined, isStrict: boolean): Verdict {
    const receipt = this.receiptOf(key, id, isStrict);
    if (receipt !== undefined)
      return JSON.stringify(receipt.event) === JSON.stringify(event) ? receipt.verdict : 'idReused';
    const verdict = this.#step(key, event, 'event', isStrict);
    if (id !== undefined && !['unhandled', 'failed', 'paused'].includes(verdict))
      this.#receipts.set(`${key} ${id}`, { event, verdict });
    return verdict;
  }

  select({ prefix = '', state = '', status, condition, context = {} }: AdminFilter): Account[] {
    const isMatch = (it: Account) =>
      it.key.startsWith(prefix) &&
      it.state.startsWith(state as string) &&
      (status ?? it.status) === it.status &&
      (condition ?? conditionOf(it)) === conditionOf(it) &&
      (context['owner'] ?? it.context.owner) === it.context.owner &&
      Number(context['tier.level'] ?? it.context.tier.level) === it.context.tier.level;
    return [...this.accounts.values()].filter(isMatch).sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  canRepair(operation: RepairOperation, key: string): boolean {
    const account = this.accounts.get(key);
    if (account === undefined) return operation === 'send';
    if (operation === 'forget') return true;
    if (operation === 'resume') return account.inbox !== undefined;
    return (
      conditionOf(account) === (operation === 'retry' ? 'failed' : 'normal') &&
      account.status !== 'done'
    );
  }

  repair(operation: RepairOperation, key: string, event?: AccountEvent, id?: string): string {
    // An event with a known id is sent whatever the condition of the instance.
    if (!this.receiptOf(key, id, false) && !this.canRepair(operation, key)) return 'skipped';
    if (operation === 'send') {
      const isUsed = this.receiptOf(key, id) !== undefined;
      const verdict = this.execute(key, event!, id, true);
      if (isUsed && verdict !== 'idReused') return 'skipped';
      return verdict === 'handled' ? 'done' : 'rejected';
    }
    const account = this.accounts.get(key)!;
    const { inbox = [] } = account;
    if (operation === 'retry' && !this.#trip(account, 'retry')) return 'rejected';
    if (operation === 'pause') this.#record(key, 'pause');
    if (operation === 'forget') this.accounts.delete(key);
    account.inbox = operation === 'pause' ? [] : undefined;
    for (const message of [...account.parked.splice(0), ...inbox]) {
      if (operation === 'forget' && message.event.type !== '@undelivered')
        this.#bounce(message, 'final');
      else this.#deliver(message);
    }
    return 'done';
  }

  /** Fires the timers of `break`, and delivers all messages. */
  settle(): void {
    while (this.#inFlight.length > 0) this.#deliver(this.#inFlight.shift()!);
  }

  #deliver(message: Message): void {
    const { to, event } = message;
    const account = this.accounts.get(to);
    if (event.type === 'trip') this.#trip(account!, 'timer');
    else if (account?.inbox !== undefined) account.inbox.push(message);
    else if (event.type !== '@undelivered' || account?.status === 'active') {
      const verdict = this.#step(to, event, 'message');
      if (verdict !== 'handled')
        this.#bounce(message, verdict === 'ignored' ? 'unhandled' : verdict);
    } else if (account?.status === 'error') account.parked.push(message);
    else {
      if (account !== undefined) this.#record(to, 'message', event, 'ignored');
      this.deadLetters.push(to);
    }
  }

  #bounce({ from, to, event }: Message, reason: Verdict): void {
    const bounce = { type: '@undelivered', machine: 'account', key: to, reason, event };
    this.#inFlight.push({ from: to, to: from, event: bounce });
  }

  #trip(account: Account, cause: string): boolean {
    if (this.isFixed) account.context = updated(account.context, { type: 'trip' });
    account.status = this.isFixed ? 'active' : 'error';
    this.#record(account.key, cause, { type: 'trip' }, this.isFixed ? '' : 'broken');
    return this.isFixed;
  }

  #step(key: string, event: AccountEvent, cause: string, isStrict = false): Verdict {
    const { type, to, messages = [] } = event;
    if (type === 'throw' && !this.accounts.has(key)) return 'threw';
    if (type === 'unknown' && isStrict && !this.accounts.has(key)) return 'unhandled';
    this.start(key);
    const account = this.accounts.get(key)!;
    if (account.inbox !== undefined) return 'paused';
    if (account.status !== 'active') return account.status === 'done' ? 'final' : 'failed';
    if (type === 'set' || type === '@undelivered')
      account.context = updated(account.context, event);
    if (type === 'flip') account.state = account.state === 'open.low' ? 'open.high' : 'open.low';
    if (type === 'close') Object.assign(account, { state: 'closed', status: 'done' });
    if (type === 'break') this.#inFlight.push({ from: key, to: key, event: { type: 'trip' } });
    for (const it of messages) this.#inFlight.push({ from: key, to, event: it });
    this.#record(key, cause, event, { throw: event['text'] ?? 'broken', unknown: 'ignored' }[type]);
    if (type === 'unknown') return isStrict ? 'unhandled' : 'ignored';
    return type === 'throw' ? 'threw' : 'handled';
  }

  #record(key: string, cause: string, event?: AccountEvent, mark = ''): void {
    const { history, state } = this.accounts.get(key)!;
    history.push({ cause, event, state, mark });
  }
}
