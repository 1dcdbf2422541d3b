/**
 * Builds the machines of an edition. Each payload names the function and the version that it is
 * meant for, and every handler compares them with its own. A conversion adds the difference of the
 * versions, so one that is left out, repeated or given the wrong `from` shows too.
 */
import {
  type AnyActorLogic,
  type AnyStateMachine,
  assign,
  createMachine,
  fromCallback,
  raise,
  sendParent,
  spawnChild,
} from 'xstate';
import type { Clock } from '../../../../../../actors/time/clock.js';
import {
  type Replicated,
  replicate,
  unnamedSiblingsOption,
} from '../../../../../../services/replicated/replicate.js';
import { activity } from '../../../../../../services/replicated/step/activity.js';
import type {
  OldChild,
  OldInstance,
} from '../../../../../../services/replicated/step/machineVersions.js';
import { sendToInstance } from '../../../../../../services/replicated/step/messages/sendToInstance.js';
import { type Edition, type Logic, logicsOf, nameOfLabel, type Place } from './editions.js';

export interface Payload {
  readonly meantFor: string;
  /** Absent if the payload means the same in all versions. */
  readonly version?: number;
  /** The version that has made the payload. */
  readonly madeBy?: number;
}

export interface DeskContext {
  readonly payload: Payload;
  /** The ids of the messages and timers that this instance has sent. */
  readonly sent: readonly string[];
  /** The ids of the events, messages, bounces and timers that it has handled. */
  readonly handled: readonly string[];
  /** The logic that has finished in the current state. */
  readonly finished: readonly string[];
  /** The spawned logic that has not finished. */
  readonly spawned: readonly string[];
  /** The edition that has handled the latest `probe`. */
  readonly edition?: number;
}

export interface DeskHost {
  readonly schedule: Clock['schedule'];
  /** Called wherever code handles a payload, with the payload that this code would have made. */
  onPayload(kind: string, actual: Payload | undefined, expected: Payload): void;
}

interface Args {
  readonly context: DeskContext;
  readonly event: any;
}

export function payloadFor(meantFor: string, { version }: Edition, isVersioned = true): Payload {
  return isVersioned ? { meantFor, version, madeBy: version } : { meantFor };
}

const update = (change: (args: Args) => Partial<DeskContext>): any => assign(change as never);

const append = (field: 'sent' | 'handled' | 'finished', itemOf: (event: any) => string) =>
  update(({ context, event }) => ({ [field]: [...context[field], itemOf(event)] }));

const entriesOf = <T>(items: readonly T[], entryOf: (item: T) => [string, any]) =>
  Object.fromEntries(items.map(entryOf));

/** The activity that a child machine invokes. */
function stepOf(logic: Logic): Logic {
  const name = `${logic.name}step`;
  return { ...logic, name, label: name, naming: 'named', kind: 'resolves', isVersioned: true };
}

export function deskMachines(edition: Edition, host: DeskHost): Replicated<any> {
  return new DeskBuilder(edition, host).build();
}

class DeskBuilder {
  readonly #edition: Edition;
  readonly #host: DeskHost;

  constructor(edition: Edition, host: DeskHost) {
    this.#edition = edition;
    this.#host = host;
  }

  build(): Replicated<any> {
    const { version, before } = this.#edition;
    const migrations = version > 1 && {
      migrate: (old: OldInstance, from: number) => this.#migrate(old, from),
      migratePayloads: { desk: this.#conversions() },
    };
    const testOptions: object = { [unnamedSiblingsOption]: true };
    const staging = before && { before: deskMachines(before, this.#host), autoUpgrade: true };

    return replicate(
      { desk: this.#desk() },
      { effects: 'leader', version, ...migrations, ...staging, ...testOptions },
    );
  }

  #payload(meantFor: string, isVersioned = true): Payload {
    return payloadFor(meantFor, this.#edition, isVersioned);
  }

  #event(type: string, fields: object = {}) {
    return { ...fields, type, payload: this.#payload(type) };
  }

  #check(kind: string, actual: Payload, meantFor: string, isVersioned = true): void {
    this.#host.onPayload(kind, actual, this.#payload(meantFor, isVersioned));
  }

  /** Returns the action that checks an event, and the context that the event meets. */
  #checkEvent(kind: string, eventOf = (event: any) => event) {
    return update(({ context, event }) => {
      this.#check('context', context.payload, 'context');
      this.#check(kind, eventOf(event).payload, eventOf(event).type);
      return {};
    });
  }

  #checkOutcome({ name, kind, isVersioned }: Logic, field: 'output' | 'error') {
    const label = `${kind === 'machine' ? 'child' : 'activity'} ${field}`;
    return update(({ event }) => {
      // A callback has no `interruptionsMax`, so many restarts end it.
      if (kind === 'callback' && event.error?.code === 'ACTIVITY_INTERRUPTED') return {};
      this.#check(label, event[field], `${name} ${field}`, isVersioned);
      return {};
    });
  }

  #types(prefix: string): string[] {
    return Array.from({ length: this.#edition.lastType + 1 }, (_, n) => `${prefix}${n}`);
  }

  // ---- the chart

  #desk(): AnyStateMachine {
    const { places, anticipates, lastType } = this.#edition;
    const states = places.filter(({ kind }) => kind === 'state');
    const statesAt = (isNested: boolean) =>
      entriesOf(
        states.filter((it) => it.isNested === isNested),
        (it) => [it.label, this.#state(it)],
      );
    const entrances = entriesOf(states, ({ name, label, isNested }) => [
      name,
      isNested ? `busy.${label}` : label,
    ]);
    const named = logicsOf(this.#edition).filter(({ naming }) => naming === 'named');
    return createMachine(
      {
        id: 'desk',
        context: ({ input }: any): DeskContext => {
          if (input.key === undefined) this.#check('start input', input, 'input');
          const payload = this.#payload('context');
          return { payload, sent: [], handled: [], finished: [], spawned: [] };
        },
        initial: 'idle',
        on: {
          ...Object.fromEntries(places.flatMap((it) => this.#spawnTransitions(it))),
          ...this.#eventTransitions(),
        },
        states: {
          ...statesAt(false),
          idle: { on: entrances },
          busy: { initial: 'unused', states: { ...statesAt(true), unused: {} } },
          closed: { on: anticipates ? { [`note${lastType + 1}`]: {} } : {} },
        },
      },
      { actors: entriesOf(named, (it) => [it.label, this.#logic(it)]) },
    );
  }

  #eventTransitions() {
    const { lastType, number } = this.#edition;
    const handle = (kind: string, eventOf = (event: any) => event) => [
      this.#checkEvent(kind, eventOf),
      append('handled', (event) => eventOf(event).id),
    ];
    const followUp =
      (type: string) =>
      ({ event }: Args) =>
        this.#event(type, { id: `${event.id}+`, isRefused: event.isRefused === true });
    const sending = (action: unknown) => ({
      actions: [...handle('event'), append('sent', ({ id }) => `${id}+`), action],
    });
    const refuse = update(({ event }) => {
      if (event.isRefused) throw new Error('refused');
      return {};
    });
    const finish = append('finished', ({ name }) => name);
    return {
      ...entriesOf(this.#types('order'), (it) => [it, { actions: handle('event') }]),
      ...entriesOf(this.#types('note'), (it) => [it, { actions: [...handle('message'), refuse] }]),
      tell: sending(
        sendToInstance('desk', ({ event }: Args) => event.to, followUp(`note${lastType}`)),
      ),
      remind: sending(raise(followUp('due'), { delay: ({ event }: Args) => event.delayMs })),
      due: { actions: handle('timer') },
      '@undelivered': { actions: handle('bounce', ({ event }) => event) },
      called: { actions: [this.#checkEvent('callback event'), finish] },
      announced: { actions: this.#checkEvent('child event') },
      probe: { actions: update(() => ({ edition: number })) },
    };
  }

  /** An instance leaves the state once its timer has fired and all its logic has finished. */
  #state({ logics, delayMs }: Place) {
    const names = ['after', ...logics.map(({ name }) => name)];
    const finish = (name: string) => append('finished', () => name);
    return {
      entry: update(() => ({ finished: [] })),
      invoke: logics.map((logic) => this.#invocation(logic, finish(logic.name))),
      after: { [delayMs]: { actions: finish('after') } },
      always: {
        guard: ({ context }: Args) => names.every((name) => context.finished.includes(name)),
        target: '#desk.idle',
      },
    };
  }

  #invocation(logic: Logic, finish: unknown): any {
    const { name, label, naming, isVersioned } = logic;
    return {
      ...(naming === 'id' && { id: label }),
      src: naming === 'named' ? label : this.#logic(logic),
      input: this.#payload(`${name} input`, isVersioned),
      onDone: { actions: [this.#checkOutcome(logic, 'output'), finish] },
      onError: { actions: [this.#checkOutcome(logic, 'error'), finish] },
    };
  }

  #spawnTransitions({ name: type, kind, logics }: Place): [string, any][] {
    if (kind !== 'spawn') return [];
    const names = logics.map(({ name }) => name);
    const spawns = logics.map((logic) => {
      const { name, label, naming, isVersioned } = logic;
      // A computed id is no part of the chart.
      const id = naming === 'anonymous' ? () => name : label;
      const input = this.#payload(`${name} input`, isVersioned);
      return spawnChild(naming === 'named' ? label : this.#logic(logic), { id, input } as never);
    });
    const record = update(({ context }) => ({ spawned: [...context.spawned, ...names] }));
    const guard = ({ context }: Args) => !names.some((name) => context.spawned.includes(name));
    const outcomes = logics.flatMap((logic) => {
      const finish = update(({ context }) => ({
        spawned: context.spawned.filter((name) => name !== logic.name),
      }));
      const [event, field] = logic.kind === 'rejects' ? ['error', 'error'] : ['done', 'output'];
      const actions = [this.#checkOutcome(logic, field as 'error'), finish];
      // A child keeps the id with which it was spawned.
      return ['', '_', '__', '___'].map((suffix): [string, any] => [
        `xstate.${event}.actor.${logic.name}${suffix}`,
        { actions },
      ]);
    });
    return [[type, { guard, actions: [record, ...spawns] }], ...outcomes];
  }

  #logic(logic: Logic): AnyActorLogic {
    const { name, kind, isVersioned, durationMs, isWorkerOnly } = logic;
    if (kind === 'machine') return this.#child(logic);
    const work = (input: unknown, done: () => void) => {
      this.#check('activity input', input as Payload, `${name} input`, isVersioned);
      return this.#host.schedule(durationMs, done);
    };
    // Each closure stands for a function with a text of its own.
    const withText = <F extends object>(run: F): F => Object.assign(run, { toString: () => name });
    if (kind === 'callback') {
      const event = this.#event('called', { name });
      return fromCallback(
        withText(({ input, sendBack }: any) => work(input, () => sendBack(event))),
      );
    }
    const run = async ({ input }: { readonly input: unknown }) => {
      await new Promise<void>((resolve) => void work(input, resolve));
      if (kind === 'resolves') return this.#payload(`${name} output`, isVersioned);
      throw Object.assign(new Error('failed'), this.#payload(`${name} error`, isVersioned));
    };
    return activity(withText(run), {
      interruptionsMax: Number.POSITIVE_INFINITY,
      // The desk takes an error also after an interruption, when it is in doubt.
      retry: { attempts: 1 },
      workerOnly: isWorkerOnly,
    });
  }

  #child(logic: Logic): AnyStateMachine {
    const { name, isVersioned } = logic;
    const step = stepOf(logic);
    const checkContext = update(({ context }) => {
      this.#check('child', context.payload, `${name} input`, isVersioned);
      return {};
    });
    const invoke = this.#invocation(step, checkContext);
    return createMachine(
      {
        id: name,
        context: ({ input }: any) => ({ payload: input }),
        initial: 'waiting',
        states: {
          waiting: { after: { 200: { target: 'working', actions: checkContext } } },
          working: {
            entry: sendParent(this.#event('announced'), { delay: logic.durationMs / 2 }),
            invoke: { ...invoke, onDone: { ...invoke.onDone, target: 'done' } },
          },
          done: { type: 'final' },
        },
        output: this.#payload(`${name} output`, isVersioned),
      },
      { actors: { [step.label]: this.#logic(step) } },
    );
  }

  // ---- migrations

  #conversion(meantFor: string) {
    return (old: Payload, from: number): Payload => ({
      ...old,
      ...(old.meantFor !== meantFor && { meantFor: `${old.meantFor}, converted as ${meantFor}` }),
      ...(old.version !== undefined && { version: old.version + this.#edition.version - from }),
    });
  }

  #conversions() {
    const fixedTypes = ['tell', 'remind', 'due', 'called', 'announced'];
    const types = [...fixedTypes, ...this.#types('order'), ...this.#types('note')];
    const logics = logicsOf(this.#edition)
      .map((logic) => (logic.kind === 'machine' ? stepOf(logic) : logic))
      .filter(({ isVersioned }) => isVersioned);
    return {
      input: this.#conversion('input'),
      events: entriesOf(types, (type) => [
        type,
        (old: any, from: number) => ({
          ...old,
          payload: this.#conversion(type)(old.payload, from),
        }),
      ]),
      actors: entriesOf(logics, ({ name, label }) => [
        label,
        entriesOf(['input', 'output', 'error'], (it) => [it, this.#conversion(`${name} ${it}`)]),
      ]),
    };
  }

  #migrate(old: OldInstance, from: number): OldInstance {
    const convert = (context: DeskContext) => ({
      ...context,
      payload: this.#conversion(context.payload.meantFor)(context.payload, from),
    });
    const migrateChild = (child: OldChild): OldChild => ({
      ...child,
      src:
        logicsOf(this.#edition).find((it) => it.name === nameOfLabel(child.src))?.label ??
        child.src,
      ...(child.context?.payload && { context: convert(child.context) }),
    });
    const key = typeof old.value === 'string' ? old.value : (old.value.busy as string);
    const state = this.#edition.places.find(({ name }) => name === nameOfLabel(key));
    return {
      ...old,
      ...(state && { value: state.isNested ? { busy: state.label } : state.label }),
      context: convert(old.context),
      children: entriesOf(Object.entries(old.children ?? {}), ([id, it]) => [id, migrateChild(it)]),
    };
  }
}
