/** Applies an operator's commands for one instance, such as retry, forget, pause and send. */

import {
  type InstanceSummary,
  repeatedIdReason,
} from '../../../platform/operations/admin/actorAdmin.js';
import { Rejection } from '../../model/rejection.js';
import { contextOf, matchesContext } from '../../model/state/fieldIndex.js';
import { addressOf, type Instance, type InstanceFailure } from '../../model/state/instance.js';
import {
  type Backlog,
  type InstanceView,
  resolveAddress,
} from '../../model/state/instanceCommand.js';
import type { NextInstance } from '../../model/state/instanceStore.js';
import type { Draft } from '../../model/stepResult.js';
import type { CatchUpCommand, OperatorCommand, RepairCommand } from '../../model/systemCommand.js';
import {
  failedAgainReason,
  matchesFilter,
  missingReason,
  obstacleOf,
  type RepairReply,
  summaryAt,
  summaryOf,
} from '../../reads/listing/instanceSummary.js';
import { seedOf } from '../../sandbox/stepContext.js';
import { noActor, restoreFailed } from '../../step/failure.js';
import { withoutBackoff } from './activityClaims.js';
import type { ClientEvents } from './clientEvents.js';
import { pausedError, pauseInstance } from './inbox.js';
import type { MessageDelivery } from './messageDelivery.js';
import type { CoreParts } from './timers.js';

export interface RepairsParts extends CoreParts {
  readonly events: ClientEvents;
  readonly messages: MessageDelivery;
}

export class Repairs {
  protected readonly parts: RepairsParts;

  constructor(parts: RepairsParts) {
    this.parts = parts;
  }

  /** Applies a program's call of `retry` or `forget`. */
  applyCall(command: OperatorCommand, index: number): Partial<InstanceView> {
    const { context, upgrader } = this.parts;
    const address = context.addressOf(command);
    upgrader.adapt(address);
    if (command.kind === 'forget') {
      this.#forget(address);
      return { version: context.store.revision };
    }
    const instance = context.store.get(address);
    if (instance === undefined) throw new Rejection('invalid', `there is no instance ${address}`);
    return this.#retry(instance, index, command.hadNoEffect === true);
  }

  /** Removes whatever an address has: its instance, its dead letters and the record of its key. */
  #forget(address: string): void {
    const { context, writer, deadLetters } = this.parts;
    const instance = context.store.get(address);
    if (instance !== undefined) writer.forget(instance);
    else deadLetters.drop(address, 'discarded');
    context.store.receipts.freeKey(address, context.logTimeMs);
  }

  /** Lets an instance catch up, unless it has finished that or an operator has paused it. */
  continueRepair(command: CatchUpCommand): InstanceView & Backlog {
    const { context, messages } = this.parts;
    const address = context.addressOf(command as never);
    const instance = context.store.get(address);
    if (instance === undefined) throw new Rejection('invalid', `there is no instance ${address}`);
    if (instance.pause?.isCatchingUp) messages.catchUp(address);
    return this.#currentView(address);
  }

  #currentView(address: string): InstanceView & Backlog {
    const { context, inbox } = this.parts;
    const { version: revision, state } = context.updateOf(address);
    const tag = context.tagOf(context.store.get(address));
    return { version: revision, snapshot: state!, ...tag, ...inbox.backlogOf(address) };
  }

  /** Applies a command of the administration interface. */
  applyRepair(command: RepairCommand, index: number): RepairReply {
    const { context, upgrader, timers } = this.parts;
    const { store } = context;
    const { machines } = context.catalog(command.release ?? 1);
    const { operation, machine, key } = command;
    // Dead letters can outlive the machine of a receiver that does not exist.
    const isDiscard = operation === 'discard' || operation === 'discardUntil';
    resolveAddress<unknown>(command, isDiscard ? new Map([[machine, {}]]) : machines);
    const address = addressOf(machine, key);
    upgrader.adapt(address);
    // The filter must see the state that the event will find.
    if (operation === 'send' && store.get(address)?.pause === undefined)
      timers.fireBeforeEvent(address);
    const instance = store.get(address);
    const freesKey =
      operation === 'forget' && command.where === undefined && store.receipts.isKeyUsed(address);
    const reason =
      freesKey || this.isRepeatedSend(command, address)
        ? undefined
        : this.skipReasonOf(command, instance, summaryAt(store, address));
    const reply: RepairReply =
      reason === undefined
        ? this.#repair(command, instance, index)
        : { outcome: 'skipped', reason };
    const after = store.get(address);
    return after === undefined ? reply : { ...reply, value: summaryOf(after).value };
  }

  /** A repeated event for a named instance is reported as such, even if the instance has ended. */
  protected isRepeatedSend({ operation, where, id }: RepairCommand, address: string): boolean {
    if (operation !== 'send' || where?.machine !== undefined || id === undefined) return false;
    return this.parts.context.store.receipts.get(address, id) !== undefined;
  }

  protected skipReasonOf(
    { operation, where }: RepairCommand,
    instance: Instance | undefined,
    summary: InstanceSummary | undefined,
  ): string | undefined {
    if (instance === undefined && operation === 'send' && where === undefined) return undefined;
    if (summary === undefined) return missingReason;
    const isMatch =
      matchesFilter(summary, where ?? {}) &&
      (!where?.context || (instance && matchesContext(contextOf(instance), where.context)));
    if (!isMatch) return 'it has stopped matching the filter';
    // That pause would end by itself.
    if (operation === 'pause' && instance?.pause?.isCatchingUp && summary.status === 'active')
      return undefined;
    return obstacleOf(operation, summary);
  }

  /** Only `send`, `forget` and the operations on dead letters may lack their instance. */
  #repair(command: RepairCommand, instance: Instance | undefined, index: number): RepairReply {
    const { operation } = command;
    if (operation === 'redeliver') return this.#redeliverDeadLetters(command);
    const address = addressOf(command.machine, command.key);
    if (operation === 'discardUntil') return this.#discardUntil(address, command.until!);
    if (operation === 'discard' || operation === 'forget') {
      if (operation === 'forget') this.#forget(address);
      else this.parts.deadLetters.drop(address, 'discarded');
      return { outcome: 'done' };
    }
    if (operation === 'send' || instance === undefined) return this.#send(command, instance, index);
    const { context, writer, messages, inbox } = this.parts;
    const { store, logTimeMs: atMs } = context;
    if (operation === 'retry' && instance.failure !== undefined)
      this.#retry(instance, index, command.hadNoEffect === true);
    else {
      writer.record(address, operation);
      if (operation === 'retry') store.change(withoutBackoff(instance, store.lastNumber));
      else if (operation === 'pause') pauseInstance(store, instance, { atMs, inbox: [] });
      else messages.catchUp(address);
    }
    const hasFailed = operation !== 'pause' && store.get(address)?.failure !== undefined;
    return {
      outcome: 'done',
      ...(hasFailed && { reason: failedAgainReason }),
      ...inbox.backlogOf(address),
    };
  }

  #discardUntil(address: string, until: number): RepairReply {
    const { context, deadLetters } = this.parts;
    const letters = context.store.outbox.deadLetters.of(address);
    const count = letters.findLastIndex(({ number }) => number <= until) + 1;
    if (count === 0) return { outcome: 'skipped', reason: 'those dead letters are gone' };
    deadLetters.drop(address, 'discarded', count);
    return { outcome: 'done' };
  }

  #redeliverDeadLetters(command: RepairCommand): RepairReply {
    const { outbox } = this.parts.context.store;
    const { machine, key, until = outbox.lastNumber } = command;
    const address = addressOf(machine, key);
    const remaining = this.parts.messages.redeliver(address, until);
    const letters = outbox.deadLetters.of(address);
    if (letters.length === 0) return { outcome: 'done' };
    const cause = letters.length > remaining ? `: ${letters.at(-1)!.error}` : '; try again';
    const reason = `it still has ${letters.length} of its dead letters${cause}`;
    return { outcome: 'rejected', reason, ...(remaining > 0 && { remaining, until }) };
  }

  #send(command: RepairCommand, instance: Instance | undefined, index: number): RepairReply {
    const { context, events } = this.parts;
    const { kind: _, operation: _operation, where, event = null, ...target } = command;
    // An id has let the event come this far, but it may turn out to be no repetition.
    const creation = where !== undefined && instance === undefined && ({ start: false } as const);
    const sendCommand = {
      ...target,
      ...creation,
      kind: 'send',
      events: [event],
      strict: true,
    } as const;
    const { outcomes, duplicate } = events.sendAll(sendCommand, index, context.logTimeMs);
    if (duplicate) return { outcome: 'skipped', reason: repeatedIdReason };
    const outcome = outcomes[0]!;
    if ('error' in outcome) {
      // The error names an option of `execute`, which an operator does not have.
      const reason =
        outcome.reason === 'unhandled' ? 'no transition takes the event' : outcome.error;
      return { outcome: 'rejected', reason };
    }
    return { outcome: 'done', ...(!outcome.handled && { reason: 'no transition took the event' }) };
  }

  /**
   * Resumes a failed instance: redelivers the event on which its machine threw, or reruns the
   * failed activity. Throws, with no effect, if the instance fails again.
   */
  #retry(instance: Instance, index: number, hadNoEffect: boolean): InstanceView {
    const { address, failure, pause } = instance;
    if (pause !== undefined) throw new Rejection('paused', pausedError(address, pause).message);
    let view: InstanceView;
    try {
      view = this.#restore(instance, index, hadNoEffect);
    } catch (thrown) {
      if (failure?.event !== undefined)
        this.parts.writer.recordRejection(address, 'retry', failure.event, thrown);
      throw thrown;
    }
    return this.afterRetry(instance) ?? view;
  }

  /** Returns the instance after all that it could handle in this entry. */
  protected afterRetry(instance: Instance): InstanceView | undefined {
    this.parts.inbox.markRetried(instance);
    this.parts.messages.catchUp(instance.address);
    return this.#currentView(instance.address);
  }

  #restore(instance: Instance, index: number, hadNoEffect: boolean): InstanceView {
    const { context, writer, events } = this.parts;
    const [{ store }, { address, failure }] = [context, instance];
    const {
      instance: restored,
      event,
      lastNumber,
    } = restoreFailed(instance, store.lastNumber, hadNoEffect);
    const recorded = failure!.to === noActor ? {} : { event };
    const draft = this.#redeliver({ ...restored, lastNumber }, failure!, seedOf(index, address));
    if (draft !== undefined) writer.store(draft);
    if (draft?.handled === false) this.parts.outgoing.declineFailedEvent(instance);
    if (draft?.isChanged === true) {
      writer.record(address, 'retry', recorded);
      return events.viewAfter(draft);
    }
    const stored = store.change({ ...restored, lastNumber });
    writer.record(address, 'retry', recorded);
    writer.notify({ address, version: stored.version, text: stored.text, emitted: [] });
    return context.viewOf(stored);
  }

  /** Returns undefined if the instance resumes without a step. */
  #redeliver(restored: NextInstance, failure: InstanceFailure, seed: number): Draft | undefined {
    const { steps, outgoing } = this.parts;
    const { event, to, fallbacks, from } = failure;
    if (event === undefined) return undefined;
    try {
      return steps.draft(restored, { event, to, fallbacks, from }, seed, restored.lastNumber);
    } catch (thrown) {
      if (outgoing.retryChild(failure, thrown)) return undefined;
      throw thrown;
    }
  }
}
