/** Applies logged commands to a `ClerkModel`, and predicts their results. */

import { limits } from '../model/limits.js';
import { messageLimits } from '../model/state/outbox.js';
import { ClerkInboxes } from './clerkInboxes.fixture.js';
import {
  badKey,
  type Clerk,
  Delay,
  Denial,
  isLive,
  newClerk,
  noOrder,
  type Order,
  orDenial,
  remoteKey,
  type Task,
} from './clerkModel.fixture.js';
import { type SharedEntry } from './sharedLog.fixture.js';

/** Whether an event was handled, its reply, or the reason of its rejection. */
type Outcome = boolean | string;

interface Sent {
  readonly outcomes: readonly Outcome[];
  readonly created: boolean;
  readonly duplicate: boolean;
}

const rulesByKind: Readonly<Record<string, number>> = {
  send: 4,
  batch: 4,
  repair: 5,
  settleAll: 6,
};
const temporaryReasons: readonly Outcome[] = [
  'failed',
  'paused',
  'missing',
  'unhandled',
  'needsInput',
  'overloaded',
];

function orReason<T>(run: () => T): T | string {
  const result = orDenial(run);
  return result instanceof Denial ? result.message : result;
}

export class ClerkCommands extends ClerkInboxes {
  /** The number of the latest message that was taken from the other group, by its receiver. */
  readonly #received = new Map<string, number>();
  readonly #receipts = new Map<string, Sent>();
  /** The JSON of the events that each id was used for, from feature level 10 on. */
  readonly #eventsById = new Map<string, string | undefined>();

  /** `channels` gives the order in which a flush serves the pairs of instances, which is free. */
  apply(entry: SharedEntry, channels: readonly string[]): unknown {
    [this.nowMs, this.recorded] = [entry.stampMs, []];
    const rankOf = ({ from, to }: { from: string; to: string }): number =>
      channels.indexOf(`m/${from} m/${to}`);
    this.outbox.sort((a, b) => rankOf(a) - rankOf(b));
    const result = orReason(() => this.#dispatch(entry));
    if (this.finishCall(entry.command?.key)) this.isSpent = true;
    this.finishEntry();
    return result;
  }

  #dispatch(entry: SharedEntry): unknown {
    const { command } = entry;
    if (command === undefined) return this.fireDue(limits.firedPerTickMax);
    if (command.start === false && this.rules < 7) return 'threw';
    if (this.rules < (rulesByKind[command.duty] ?? 1)) return 'unsupported';
    if (command.duty === undefined) return this.#sendOne(command, false);
    if (command.duty === 'send') return this.#send(command, true);
    if (command.duty === 'batch') return this.#sendBatch(command);
    this.fireDue(limits.firedPerCommandMax);
    this.isSpent = false;
    return this.#applySystemCommand(entry);
  }

  #sendBatch(batch: any): unknown[] {
    const results: unknown[] = [];
    let isSpentByMessages = false;
    for (const command of batch.commands) {
      if (this.isSpent) break;
      results.push(orReason(() => this.#sendOne(command, 'workMsMax' in batch)));
      if (this.finishCall(command.key)) isSpentByMessages = true;
    }
    this.isSpent ||= isSpentByMessages;
    return results;
  }

  #applySystemCommand({ command, term, index }: SharedEntry): unknown {
    switch (command.duty) {
      case 'upgrade':
        return void (this.rules = Math.max(
          this.rules,
          command.rules ?? Math.floor(command.release / 1e15) + 1,
        ));
      case 'retry':
      case 'forget':
        return this.rules < 2 ? 'unsupported' : this[command.duty as 'retry'](command.key);
      case 'repair':
        return this.#repair(command);
      case 'claim':
        return this.#claim(command.numbers[0], term, index);
      case 'stable':
        return void Object.assign(this.#ownerOf(command)?.task ?? {}, { interruptions: 0 });
      case 'settle':
      case 'settleAll':
        for (const outcome of command.outcomes ?? [command])
          if (!this.isSpent) this.#settle(outcome);
        return undefined;
      case 'report':
        return this.#report(command);
      case 'relay':
        return this.#relay(command.address.slice(2), command.delivery.event);
      case 'deliver':
        return this.#accept(command.messages);
      case 'delivered':
        return void (this.outbox = this.outbox.filter(({ to }) => to !== remoteKey));
      case 'flush':
        return this.#flush();
      default:
        return undefined;
    }
  }

  #call(key: string, order: Order, endsWhenSlow: boolean, hasReply = true): Outcome {
    if (order.type === '*') throw new Denial(this.rules < 7 ? 'threw' : 'invalid');
    this.endsWhenSlow = endsWhenSlow && this.rules >= 7;
    const result = orDenial(() => this.receive(key, order, 'event'));
    this.endsWhenSlow = false;
    if (result instanceof Denial) throw result;
    return order.type === 'ask' && hasReply ? JSON.stringify(order.tag) : result;
  }

  #sendOne(command: any, endsWhenSlow: boolean): unknown {
    if (command.duty === 'send' && this.rules >= 6) {
      if (command.events.length > 1) return this.rules < 7 ? 'threw' : 'invalid';
      return command.start === false && this.rules < 7
        ? 'threw'
        : this.#send(command, endsWhenSlow);
    }
    this.fireDue(limits.firedPerCommandMax);
    if (command.duty === 'send') return 'threw';
    if (command.event.type !== '*') this.#prepare(command);
    const outcome = this.#call(command.key, command.event, endsWhenSlow);
    return this.rules < 4 ? undefined : outcome;
  }

  #prepare({ key, releaseMin }: any): void {
    if (releaseMin > 1 && this.rules >= 7) throw new Delay('unfit');
    this.fireOwn(key);
  }

  #send(command: any, endsWhenSlow: boolean): Sent {
    const { key, id, events, start, isDivisible } = command;
    this.fireDue(limits.firedPerCommandMax);
    const [known, obstacle] = [this.#receiptOf(command), orDenial(() => this.#prepare(command))];
    const json = events.length > 0 && this.rules >= 10 ? JSON.stringify(events) : undefined;
    if (known && json && json !== (this.#eventsById.get(id) ?? json))
      return { outcomes: events.map(() => 'idReused'), created: false, duplicate: false };
    const isFree = !this.clerks.has(key) && !this.usedKeys.has(key);
    if (known && events.length === 0 && isFree && this.rules >= 10) throw new Denial('idReused');
    if (known?.duplicate) return known;
    if (obstacle && known) {
      const outcomes = events.map((_: Order, n: number) => known.outcomes[n] ?? obstacle.message);
      return { outcomes, created: false, duplicate: false };
    }
    if (obstacle && !(events.length === 0 && this.clerks.get(key)?.inbox)) throw obstacle;
    const created = known?.created ?? (typeof start === 'object' && !this.clerks.has(key));
    if (created && !known) {
      if (key === badKey) throw new Denial('needsInput');
      if (this.usedKeys.has(key)) throw new Denial('ended');
      this.clerks.set(key, newClerk());
      this.record(key, 'start');
    }
    const outcomes = [...(known?.outcomes ?? [])];
    for (const order of events.slice(outcomes.length)) {
      if (isDivisible && this.isSpent && outcomes.length > 0) break;
      const result =
        this.#refusalOf(command, order) ??
        orDenial(() => this.#call(key, order, endsWhenSlow, events.length === 1));
      if (result instanceof Delay && events.length === 1) throw result;
      outcomes.push(result instanceof Denial ? result.message : result);
      if (isDivisible && this.rules >= 10 && outcomes.at(-1) === 'overloaded') break;
    }
    const kept = [...outcomes];
    while (this.rules >= 5 && temporaryReasons.includes(kept.at(-1)!)) kept.pop();
    const duplicate = kept.length === outcomes.length;
    if (id && (duplicate || created || kept.length > 0)) {
      this.#receipts.set(events.length > 0 ? id : `start ${id}`, {
        outcomes: kept,
        created,
        duplicate,
      });
      if (events.length > 0) this.#eventsById.set(id, json);
    }
    return { outcomes, created, duplicate: false };
  }

  /** A call without events repeats one with events only if that one has created the instance. */
  #receiptOf({ id, events, strict }: any): Sent | undefined {
    const ofEvents = this.#receipts.get(id);
    if (strict && ofEvents?.outcomes.join() === 'false') return undefined;
    if (events.length > 0) return ofEvents;
    const creation = { outcomes: [], created: true, duplicate: true };
    return this.#receipts.get(`start ${id}`) ?? (ofEvents?.created ? creation : undefined);
  }

  /** Returns the reason for which the options of a call reject its event, if they do. */
  #refusalOf({ key, start, strict }: any, { type }: Order): string | undefined {
    const mustExist = start === false || start === 'strictExisting';
    if (this.usedKeys.has(key) && type !== '*') return 'ended';
    if (mustExist && !this.clerks.has(key) && type !== '*') return 'missing';
    const { status, failure } = this.clerks.get(key) ?? newClerk();
    const takesStep = status === 'active' && !failure && key !== badKey;
    if ((typeof start !== 'string' && !strict) || type !== 'unknown' || !takesStep)
      return undefined;
    this.record(key, 'event');
    return 'unhandled';
  }

  #repair({ key, operation, where, event, id }: any): string {
    if (operation === 'send' && !this.clerks.get(key)?.inbox) this.fireOwn(key);
    if (operation === 'forget' && !where && this.usedKeys.delete(key)) {
      this.dropDeadLetters(key, 'discarded');
      return 'done';
    }
    const clerk = this.clerks.get(key);
    const isMatch = !where || (where.state === clerk?.value && !(where.context && this.rules >= 6));
    const isRunning = clerk?.status === 'active' && isLive(clerk);
    const hasDeadLetters = this.deadLettersOf(key).length > 0;
    const applies = {
      discard: hasDeadLetters,
      redeliver: hasDeadLetters && (isRunning || !clerk),
      forget: clerk ?? (this.rules >= 10 && hasDeadLetters),
      resume: clerk?.inbox,
      retry: !clerk?.inbox && (clerk?.failure ?? clerk?.task?.failures),
      pause: isRunning || (clerk?.isCatchingUp && clerk.status === 'active'),
      send: isRunning || !clerk,
    }[operation as string];
    const isNamed = where?.machine === undefined;
    const isRepeated =
      this.rules >= 10 && operation === 'send' && isNamed && this.#receipts.has(id);
    if (!isRepeated && (!isMatch || !applies)) return 'skipped';
    if (operation === 'redeliver') return this.redeliver(key);
    if (operation === 'discard' || (operation === 'forget' && !clerk)) {
      this.dropDeadLetters(key, 'discarded');
      return 'done';
    }
    if (operation === 'send') {
      const start = where && !clerk ? false : undefined;
      const { outcomes, duplicate } = this.#send(
        { key, id, start, events: [event], strict: this.rules >= 10 },
        false,
      );
      if (duplicate) return 'skipped';
      return /^(?:true|false|")/u.test(String(outcomes[0])) ? 'done' : 'rejected';
    }
    if (operation !== 'retry' || !clerk!.failure) this.record(key, operation);
    if (operation === 'forget') this.forget(key);
    else if (operation === 'pause') this.pause(key, []);
    else if (operation === 'resume' && this.rules >= 8) this.catchUp(key);
    else if (operation === 'resume') return this.#resume(key, clerk!);
    else if (clerk!.failure) this.retry(key);
    else clerk!.task!.number = undefined;
    return 'done';
  }

  #resume(key: string, { inbox = [], ...clerk }: Clerk): string {
    this.clerks.set(key, clerk);
    while (inbox.length > 0 && !this.isSpent && this.deliver(inbox[0]!)) inbox.shift();
    if (inbox.length > 0) this.pause(key, inbox);
    return `done${inbox.length || ''}`;
  }

  #ownerOf({ number, token }: any): { key: string; clerk: Clerk; task: Task } | undefined {
    const [key, clerk] = [...this.clerks].find(([, it]) => it.task?.number === number) ?? [];
    const isCurrent =
      clerk && isLive(clerk) && (token === undefined || token === clerk.task!.claim?.token);
    return isCurrent ? { key: key!, clerk, task: clerk.task! } : undefined;
  }

  #claim(number: number, term: number, token: number): void {
    const task = this.#ownerOf({ number })?.task;
    if (!task || task.claim?.term === term) return;
    if (task.claim && this.rules >= 5) task.interruptions++;
    task.claim = { term, token, reports: 0 };
  }

  /** From feature level 8 on, the event of an activity or an action follows the due timers. */
  #fireFirst(key: string | undefined): void {
    if (this.rules >= 8 && key && this.alarms.some((it) => it.firesMs <= this.nowMs))
      orDenial(() => this.fireOwn(key));
  }

  #settle(outcome: any): void {
    this.#fireFirst(this.#ownerOf({ number: outcome.number })?.key);
    const owner = this.#ownerOf(outcome);
    if (owner === undefined) return;
    const { key, clerk, task } = owner;
    const [idle, order] = [
      { ...clerk, task: undefined },
      { type: outcome.error ? 'crash' : 'finish', tag: 'done' },
    ];
    if (outcome.retryInMs && this.rules >= 4)
      Object.assign(task, { claim: undefined, failures: task.failures + 1 });
    else if (outcome.unstorable && this.rules >= 6) this.fail(key, idle, order);
    else if (outcome.doubt && this.rules >= 10)
      this.clerks.set(key, { ...clerk, failure: { ...noOrder } });
    else if (outcome.error && this.rules >= 2) this.fail(key, clerk, noOrder);
    else this.step(key, idle, order);
    this.record(key, outcome.retryInMs ? 'attempt' : 'activity');
  }

  #report(command: any): number | undefined {
    let reports: number = command.after;
    this.#fireFirst(this.#ownerOf({ number: command.number })?.key);
    for (const { value, event = value ?? noOrder, checkpoint } of command.reports) {
      const { key, clerk, task } = this.#ownerOf(command) ?? {};
      if (task?.claim?.reports !== reports || this.isSpent) break;
      const next = {
        ...task,
        claim: { ...task.claim, reports: reports + 1 },
        ...(checkpoint && { checkpoint, interruptions: 0 }),
      };
      if (event === noOrder) clerk!.task = next;
      else if (!this.impose(key!, { ...clerk!, task: next }, event, 'activity')) break;
      reports++;
    }
    return this.rules >= 7 && reports > command.after ? reports : undefined;
  }

  #relay(key: string, order: Order): void {
    this.#fireFirst(key);
    const clerk = this.clerks.get(key);
    if (clerk?.status !== 'active' || clerk.failure) return;
    this.outboxMax = messageLimits.outboxLengthForRepliesMax;
    if (clerk.inbox) clerk.alarms.push({ ...this.alarm(0), order });
    else this.impose(key, clerk, order, 'action');
    this.outboxMax = messageLimits.outboxLengthMax;
  }

  #accept(messages: readonly any[]): string | undefined {
    const blocked = new Set<string>();
    for (const { to, event, number } of messages) {
      if (number <= (this.#received.get(to) ?? 0)) continue;
      const letter = {
        from: remoteKey,
        to: to.slice(2),
        kind: 'tell',
        order: JSON.parse(event),
      } as const;
      if (this.isSpent || blocked.has(to) || !this.deliver(letter)) blocked.add(to);
      else this.#received.set(to, number);
    }
    if (blocked.size === 0) return undefined;
    return this.rules < 7 ? 'threw' : 'overloaded';
  }

  #flush(): void {
    const blocked = new Set<string>();
    this.outbox = this.outbox.filter((letter) => {
      const channel = `${letter.from} ${letter.to}`;
      if (letter.to === remoteKey || this.isSpent || blocked.has(channel) || !this.deliver(letter))
        blocked.add(channel);
      return blocked.has(channel);
    });
  }
}
