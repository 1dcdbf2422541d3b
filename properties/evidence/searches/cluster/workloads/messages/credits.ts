/**
 * A program of the workloads `children` and `defaults`. Payers send numbered credits to payees that
 * end, or throw, ignore and fail for a while, and an operator repairs both sides.
 *
 * Invariant: each credit is applied, taken back by its payer, kept, or dropped on request, exactly
 * once. It is checked while the code is broken, and again after the repair.
 */

import { type AnyStateMachine, assign, createMachine, enqueueActions, raise } from 'xstate';
import type { DropReason } from '../../../../../../actors/failedActors.js';
import type { RaftError } from '../../../../../../actors/raftError.js';
import type { ActorAdmin } from '../../../../../../services/platform/operations/admin/actorAdmin.js';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { attachSearch } from '../../../../../../services/replicated/leader/searchHooks.js';
import type { EntryContext } from '../../../../../../services/replicated/log/applying/entryContext.js';
import {
  type Instance,
  type Message,
  parseAddress,
} from '../../../../../../services/replicated/model/state/instance.js';
import type { InstanceStore } from '../../../../../../services/replicated/model/state/instanceStore.js';
import { shardOfAddress } from '../../../../../../services/replicated/model/state/shardMapping.js';
import type { Replicated } from '../../../../../../services/replicated/replicate.js';
import { sendToInstance } from '../../../../../../services/replicated/step/messages/sendToInstance.js';
import { check, checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import { sumOf } from '../../../components/draws.js';
import type { Process } from '../../hostCluster.js';
import { isIncreasing, type World } from '../../world.js';

export const creditLaw = 'Each Message Has One Fate';

export const creditSituations: readonly string[] = [
  'applied',
  'returned',
  'inbox',
  'deadLetter',
  'declined',
  'moved while kept',
  ...['droppable', 'discarded'].map((reason) => `dropped as ${reason}`),
].map((it) => `a credit: ${it}`);

export const outlivedSituation = 'a credit: kept after the removal of its payee';

/** The operator forgets only this payee. It throws at every credit, so no record is lost. */
const hopelessKey = 'hopeless';
const payeeKeys = ['ann', 'bob', 'cy', hopelessKey];

interface Credit {
  readonly number: number;
  readonly from: string;
  readonly to: string;
  /** What the broken code does. A payee that `fails` has applied the credit first. */
  readonly effect: 'none' | 'throws' | 'ignores' | 'fails';
  readonly droppable: boolean;
  /** Whether the payer takes the credit back if it bounces. */
  readonly isWanted: boolean;
}

type Fate = 'applied' | 'returned' | 'inbox' | 'deadLetter';

interface Drop {
  readonly receiver: string;
  readonly reason: DropReason;
  readonly count: number;
}

/** A `payer` has only a wildcard, and a `pickyPayer` has a guarded handler of `@undelivered`. */
export function creditMachines(isBroken: () => boolean): Record<string, AnyStateMachine> {
  const noting = (creditOf: (event: any) => Credit): unknown =>
    assign(({ context, event }: any) => ({ noted: [...context.noted, creditOf(event).number] }));
  const failSoon: any = raise({ type: 'crash' }, { delay: 0 });
  const crash = assign(() => {
    check(!isBroken(), 'broken');
    return {};
  });
  const examine = enqueueActions(({ enqueue, event: { to, effect } }: any) => {
    check(to !== hopelessKey && !(effect === 'throws' && isBroken()), 'no fee');
    if (effect === 'fails') enqueue(failSoon);
  });
  const actions = enqueueActions(({ enqueue, event }: any) => {
    for (const credit of event.credits)
      enqueue(
        sendToInstance(
          'payee',
          credit.to,
          { type: 'credit', ...credit },
          { droppable: credit.droppable },
        ),
      );
  });
  const chartWith = (on: object): AnyStateMachine =>
    createMachine({
      context: { noted: [] },
      initial: 'open',
      on: { break: { actions: failSoon }, crash: { actions: crash }, ...on },
      states: { open: {}, ended: { type: 'final' } },
    } as never);
  const paying = { pay: { actions }, payAndEnd: { target: '.ended', actions } };
  const takeBack = {
    guard: ({ event }: any) => event.event.isWanted,
    actions: noting(({ event }) => event),
  };
  const isSeen = ({ event }: any): boolean => !(event.effect === 'ignores' && isBroken());
  return {
    payee: chartWith({
      credit: { guard: isSeen, actions: [examine, noting((it) => it)] },
      end: '.ended',
    }),
    payer: chartWith({ ...paying, '*': {} }),
    pickyPayer: chartWith({ ...paying, '@undelivered': takeBack }),
  };
}

const isOwn = (address: string): boolean => /^(?:payee|payer|pickyPayer)\//u.test(address);
const notesOf = ({ text }: Instance): number[] => JSON.parse(text).context.noted;
const dropCountOf = ({ droppedMessages = {} }: InstanceStore): number =>
  sumOf(Object.values(droppedMessages), Number);

export class CreditRun {
  isBroken = true;
  readonly #credits: Credit[] = [];
  /** What each server has reported. `total` is its group's count after the drop. */
  readonly #reports: (Drop & Record<'process' | 'server' | 'total', number>)[] = [];
  /** The drops that the operator's actions explain, each as a receiver and a reason. */
  readonly #excuses = new Set<string>();
  /** The numbers of the credits that have ever been dead letters. */
  readonly #deadLetters = new Set<number>();
  /** The last notes of the payees that have ended, which a full memory removes early. */
  readonly #lastNotes = new Map<string, readonly number[]>();
  #world!: World;
  #admin!: ActorAdmin;
  #code!: Replicated<any>;
  #lastNumber = 0;
  readonly #needsStart: boolean;

  /** Without the option `create`, the machines need `start`. */
  constructor({ needsStart = false } = {}) {
    this.#needsStart = needsStart;
  }

  /** Records the drops on all servers, because a leader's warning can be lost with that leader. */
  observe({ number: process, servers }: Process): void {
    for (const [server, instances] of servers.entries()) {
      const context = instances[attachSearch]() as EntryContext;
      const observer = context.observer!;
      const onDeadLetter = observer.onDeadLetter.bind(observer);
      observer.onDeadLetter = (receiver, event, error) => {
        if (isOwn(receiver)) this.#deadLetters.add(Object(event).number);
        onDeadLetter(receiver, event, error);
      };
      const onDropped = observer.onDropped.bind(observer);
      observer.onDropped = (receiver, event, reason, count) => {
        const total = dropCountOf(context.store);
        this.#reports.push({ process, server, total, receiver, reason, count });
        onDropped(receiver, event, reason, count);
      };
    }
  }

  async play(world: World, code: Replicated<any>): Promise<void> {
    await this.trade(world, code);
    await this.settle();
  }

  /** Sends credits while the code is broken, until the last fault has ended. */
  async trade(world: World, code: Replicated<any>): Promise<void> {
    [this.#world, this.#code, this.#admin] = [world, code, actorAdmin(world.connection)];
    const { dice, sleep, below, healed } = world;
    const repeat = async (act: () => Promise<unknown>): Promise<void> => {
      for (let count = dice.between(10, 20); count > 0; count--) await sleep(below(200)).then(act);
    };
    await Promise.all(payeeKeys.map((key) => this.#start(`payee/${key}`)));
    await Promise.all([repeat(() => this.#pay()), repeat(() => this.#operate()), healed]);
  }

  /** Checks the fates of all credits before and after the repair of the code. */
  async settle(): Promise<void> {
    const { cluster } = this.#world;
    await cluster.until(creditLaw, () => this.#findMessageInFlight());
    this.#checkFates();
    this.isBroken = false;
    await cluster.until(
      creditLaw,
      async () => (await this.#findMessageInFlight()) ?? this.#repairAll(),
    );
    this.#checkFates();
  }

  async #pay(): Promise<void> {
    const { dice } = this.#world;
    const [machine, ends] = [dice.pick(['payer', 'pickyPayer']), dice.oneIn(4)];
    const from = `${machine}/${ends ? this.#lastNumber : dice.pick(['a', 'b'])}`;
    const credits = dice.list(1, 4, () => ({
      number: ++this.#lastNumber,
      from,
      to: dice.pick(payeeKeys),
      effect: dice.pick(['none', 'none', 'none', 'throws', 'ignores', 'fails'] as const),
      droppable: dice.oneIn(5),
      isWanted: machine === 'pickyPayer' && !ends && dice.oneIn(2),
    }));
    await this.#start(from);
    if (await this.#send(from, { type: ends ? 'payAndEnd' : 'pay', credits }))
      for (const credit of credits) this.#credits.push(credit);
  }

  async #start(address: string): Promise<void> {
    const { machine, key } = parseAddress(address);
    if (this.#needsStart) await this.#code.actor(this.#world.connection, machine, key).start();
  }

  /** Resolves with the instance's notes, or with undefined if the event is rejected. */
  async #send(address: string, event: any): Promise<readonly number[] | undefined> {
    const { machine, key } = parseAddress(address);
    const call = this.#code.actor(this.#world.connection, machine, key).execute(event);
    return call.then(
      ({ snapshot }) => snapshot.context.noted,
      (error: RaftError) => {
        if (error.code !== 'RAFT_APPLY_THREW') throw error;
        return undefined;
      },
    );
  }

  async #operate(): Promise<unknown> {
    const [{ cluster, dice, reach }, admin] = [this.#world, this.#admin];
    const [payee, hopeless] = [`payee/${dice.pick(payeeKeys)}`, `payee/${hopelessKey}`];
    const either = dice.pick([payee, payee, 'pickyPayer/a']);
    const retry = async (): Promise<void> => {
      const target = dice.oneIn(3) ? { where: { machine: 'payee' } } : parseAddress(either);
      this.isBroken = dice.oneIn(3);
      await admin.retry({ ...target, messages: dice.oneIn(2) });
      this.isBroken = true;
    };
    const move = (): void => {
      if (cluster.groups.length === 1) return;
      if (this.#messages.some((it) => it.isParked && it.to === either))
        reach('a credit: moved while kept');
      cluster.moveAway(shardOfAddress(either));
    };
    const discard = (): unknown => {
      this.#excuses.add(`${payee} discarded`);
      return admin.discard(parseAddress(payee));
    };
    const forget = (): unknown => {
      for (const reason of ['discarded', 'final']) this.#excuses.add(`${hopeless} ${reason}`);
      return admin.forget(parseAddress(hopeless));
    };
    const end = async (): Promise<void> => {
      const notes = await this.#send(payee, { type: 'end' });
      if (notes !== undefined) this.#lastNotes.set(payee, notes);
    };
    return dice.pick<() => unknown>([
      retry,
      retry,
      dice.pick([discard, discard, forget, end]),
      () => this.#send(either, { type: 'break' }),
      () => admin[dice.pick(['pause', 'resume', 'resume'] as const)](parseAddress(either)),
      // The other workloads of a run without faults do not allow for a move.
      ...(this.#world.hasFaults ? [dice.pick([move, retry])] : []),
    ])();
  }

  /** Repairs the instances that need it, and names one of them. */
  async #repairAll(): Promise<string | undefined> {
    const instances = this.#instances;
    const canApply = ({ to, isDeadLetter }: Message): boolean =>
      !isDeadLetter || (to !== `payee/${hopelessKey}` && !this.#lastNotes.has(to));
    const addresses = new Set([
      ...instances.flatMap((it) => ((it.pause ?? it.failure) ? it.address : [])),
      ...this.#messages.filter(canApply).map(({ to }) => to),
    ]);
    for (const address of addresses) {
      await this.#admin.resume(parseAddress(address));
      await this.#admin.retry({ ...parseAddress(address), messages: true });
    }
    return addresses.size > 0 ? `${[...addresses][0]} cannot be repaired` : undefined;
  }

  get #stores(): readonly InstanceStore[] {
    return this.#world.cluster.groups.map((group) => this.#world.cluster.storeOf(group));
  }

  get #instances(): readonly Instance[] {
    return this.#stores.flatMap((store) =>
      [...store.table.instances()].filter((it) => isOwn(it.address) && store.isServed(it.address)),
    );
  }

  /** The numbers of the credits that each instance has noted, by its address. */
  get #notes(): ReadonlyMap<string, readonly number[]> {
    const stored = this.#instances.map((it) => [it.address, notesOf(it)] as const);
    return new Map([...this.#lastNotes, ...stored]);
  }

  get #messages(): readonly Message[] {
    return this.#stores.flatMap((it) => it.outbox.messages(it.serves)).filter((it) => isOwn(it.to));
  }

  async #findMessageInFlight(): Promise<string | undefined> {
    // After this read, the latest leaders have all earlier steps.
    await this.#world.cluster.contextsOf('payee');
    const message = this.#messages.find(({ isParked }) => !isParked);
    return message ? `${message.event} is never delivered` : this.#world.cluster.unfinishedMove;
  }

  /** Returns each drop once, and compares their sum with the replicated counters. */
  #readDrops(): readonly Drop[] {
    const { cluster } = this.#world;
    return cluster.groups.flatMap((group) => {
      const reports = this.#reports.filter(
        ({ process, server }) => cluster.groupsOf(process)[server] === group,
      );
      const counted = dropCountOf(cluster.storeOf(group));
      const drops = [...new Map(reports.map((it) => [it.total, it])).values()].filter(
        ({ total }) => total <= counted,
      );
      const reported = sumOf(drops, ({ count }) => count);
      checkEqual(`the dropped messages of ${group}`, counted, reported);
      return drops.filter(({ receiver }) => isOwn(receiver));
    });
  }

  /** Returns the fate of each credit that an instance has or keeps, by its number. */
  #readFates(): ReadonlyMap<number, Fate> {
    const fates = new Map<number, Fate>();
    const add = (number: number, fate: Fate): void => {
      const credit = this.#credits.find((it) => it.number === number);
      check(credit !== undefined, 'a rejected payment has sent the credit', number);
      check(!fates.has(number), `a credit has the fates ${fates.get(number)} and ${fate}:`, credit);
      fates.set(number, fate);
      this.#world.reach(`a credit: ${fate}`);
    };
    for (const [address, notes] of this.#notes)
      for (const number of notes)
        add(number, address.startsWith('payee/') ? 'applied' : 'returned');
    for (const { to, event, isBounce, isDeadLetter, isDeclined } of this.#messages) {
      const { number, isWanted }: Credit = isBounce ? JSON.parse(event).event : JSON.parse(event);
      add(number, isDeadLetter ? 'deadLetter' : 'inbox');
      check(!(isDeclined && isWanted), 'a payer has not got back', event);
      if (this.#lastNotes.has(to) && !this.#instances.some(({ address }) => address === to))
        this.#world.reach(outlivedSituation);
      if (isDeclined && !isDeadLetter) this.#world.reach('a credit: declined');
    }
    return fates;
  }

  #checkFates(): void {
    const [fates, drops] = [this.#readFates(), this.#readDrops()];
    for (const key of payeeKeys) {
      const gone = this.#credits.filter((it) => it.to === key && !fates.has(it.number));
      const count = sumOf(drops, (it) => (it.receiver === `payee/${key}` ? it.count : 0));
      check(gone.length === count, `${count} credits count as dropped, but these are gone:`, gone);
      const asked = drops.filter(
        (it) => it.receiver === `payee/${key}` && it.reason === 'droppable',
      );
      const droppable = gone.filter((it) => it.droppable);
      check(asked.length <= droppable.length, 'a credit was dropped without the option:', gone);
      check(!gone.some((it) => it.isWanted), 'a payer has not got back one of', gone);
    }
    for (const { receiver, reason } of drops) {
      const drop = `${receiver} ${reason}`;
      check(reason === 'droppable' || this.#excuses.has(drop), 'a drop has no cause:', drop);
      this.#world.reach(`a credit: dropped as ${reason}`);
    }
    this.#checkOrder();
  }

  /** Only a dead letter may be overtaken. */
  #checkOrder(): void {
    const ordered = this.#credits.filter(({ number }) => !this.#deadLetters.has(number));
    const payers = new Map(ordered.map(({ number, from }) => [number, from]));
    for (const [address, notes] of this.#notes) {
      if (!address.startsWith('payee/')) continue;
      for (const from of new Set(payers.values())) {
        const numbers = notes.filter((it) => payers.get(it) === from);
        check(isIncreasing(numbers), `the credits of ${from} were applied in the order`, numbers);
      }
    }
  }
}
