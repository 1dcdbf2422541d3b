/**
 * Random statecharts that use everything `replicate` accepts. A chart is generated as data, so that
 * a counterexample can be read, and is then built into machines.
 */
import * as fc from 'fast-check';
import {
  type AnyActorRef,
  type AnyStateMachine,
  assign,
  cancel,
  createMachine,
  emit,
  enqueueActions,
  forwardTo,
  fromCallback,
  fromEventObservable,
  fromObservable,
  fromPromise,
  fromTransition,
  raise,
  sendParent,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import { activity } from '../step/activity.js';

export const eventTypes = ['a', 'b', 'c'] as const;
const type = fc.constantFrom(...eventTypes);
const childId = fc.constantFrom('p', 'q');
const systemId = fc.option(fc.constantFrom('s', 't'), { nil: undefined, freq: 2 });
const timerId = fc.constantFrom('x', 'y', undefined);
const delay = fc.constantFrom(undefined, undefined, 0, 10, 25, 'named');
const src = fc.constantFrom(
  'machine',
  'machine',
  'machine',
  'machine',
  'reducer',
  'activity',
  'promise',
  'callback',
  'observable',
  'events',
);

const kind = <K extends string>(name: K) => fc.constant(name);
const plain = { noNullPrototype: true };
const spawnFields = { src, id: childId, systemId, isSynced: fc.boolean() };
const target = fc.constantFrom('p', 'q', 'i0', 'self', 'parent', 'parent', 'ref', 'sender', 's');

const action = fc.oneof(
  { weight: 2, arbitrary: fc.record({ do: kind('raise'), type, delay, id: timerId }, plain) },
  {
    weight: 8,
    arbitrary: fc.record({ do: kind('send'), target, type, delay, id: timerId }, plain),
  },
  { weight: 2, arbitrary: fc.record({ do: kind('forward'), target }, plain) },
  { weight: 2, arbitrary: fc.record({ do: kind('spawnChild'), ...spawnFields }, plain) },
  { weight: 2, arbitrary: fc.record({ do: kind('spawn'), ...spawnFields }, plain) },
  {
    weight: 2,
    arbitrary: fc.record({ do: kind('stop'), target: fc.constantFrom('p', 'ref') }, plain),
  },
  { weight: 1, arbitrary: fc.record({ do: kind('cancel'), id: fc.constantFrom('x', 'y') }, plain) },
  {
    weight: 4,
    arbitrary: fc.record({ do: fc.constantFrom('emit', 'effect', 'peek', 'throw') }, plain),
  },
);
type Action = typeof action extends fc.Arbitrary<infer T> ? T : never;
const actions = fc.array(action, { maxLength: 2 });

/** `to` selects a sibling state; without it the transition has no target. */
const transition = fc.record(
  { to: fc.option(fc.nat(5), { nil: undefined, freq: 4 }), reenter: fc.boolean(), actions },
  plain,
);
type Transition = typeof transition extends fc.Arbitrary<infer T> ? T : never;
const maybe = <T>(arbitrary: fc.Arbitrary<T>) => fc.oneof(fc.constant(undefined), arbitrary);
const rarely = <T>(arbitrary: fc.Arbitrary<T>) => maybe(maybe(arbitrary));

const invocation = fc.record(
  {
    src,
    systemId: rarely(systemId),
    isInline: fc.boolean(),
    onDone: maybe(transition),
    onError: fc.option(transition, { nil: undefined, freq: 6 }),
    onSnapshot: rarely(transition),
  },
  plain,
);
type Invocation = typeof invocation extends fc.Arbitrary<infer T> ? T : never;

interface State {
  readonly entry: readonly Action[];
  readonly exit: readonly Action[] | undefined;
  readonly on: Readonly<Record<string, Transition | undefined>>;
  readonly after: readonly [number | string, Transition] | undefined;
  readonly always: Transition | undefined;
  readonly invoke: Invocation | undefined;
  readonly inner: Region | undefined;
}

interface Region {
  readonly isParallel: boolean;
  readonly hasFinal: boolean;
  readonly history: 'shallow' | 'deep' | undefined;
  readonly states: readonly State[];
}

function region(depth: number): fc.Arbitrary<Region> {
  const state = fc.record(
    {
      entry: actions,
      exit: rarely(actions),
      on: fc.record({ a: transition, b: maybe(transition), '*': rarely(transition) }, plain),
      after: maybe(fc.tuple(fc.constantFrom(10, 30, 'named'), transition)),
      always: rarely(transition),
      invoke: maybe(invocation),
      inner: depth === 0 ? fc.constant(undefined) : maybe(region(depth - 1)),
    },
    plain,
  );
  return fc.record(
    {
      isParallel: fc.constantFrom(false, false, true),
      hasFinal: fc.boolean(),
      history: fc.constantFrom(undefined, 'shallow', 'deep'),
      states: fc.array(state, { minLength: 2, maxLength: 3 }),
    },
    plain,
  );
}

/** The root's chart, its children's, and its grandchildren's. */
export const chartFamily: fc.Arbitrary<readonly Region[]> = fc.tuple(
  region(1),
  region(1),
  region(0),
);

/** A running activity of a machine under `createActor`. */
export interface RunningEffect {
  readonly received: string[];
  report(kind: 'done' | 'error' | 'event' | 'snapshot', value: any): void;
}

/** What the side effects of the machines are recorded in. */
export interface World {
  /** The running activities by their input, which is unique. */
  readonly running: Map<string, RunningEffect>;
  readonly effects: string[];
}

/** Every transition needs fuel, so that no chart loops forever. */
const fuelByLevel = [16, 6, 4];

/**
 * Builds the machine of `family[level]`. Siblings are named `s0`, `s1` and so on.
 * `prefix` renames only the first, because several renamed regions are ambiguous.
 */
export function buildMachine(
  family: readonly Region[],
  world: World,
  level = 0,
  prefix = 's',
): AnyStateMachine {
  const actors: Record<string, any> = effectLogics(world);
  actors['reducer'] = fromTransition((seen: string[], { type }) => [...seen, type], []);
  actors['machine'] =
    level + 1 < family.length ? buildMachine(family, world, level + 1, prefix) : actors['reducer'];
  const builder = new ChartBuilder(world, actors, level, prefix);
  return createMachine(
    {
      id: `m${level}`,
      context: ({ input }: any) => ({ path: input.path, fuel: 0, serial: 0, log: [] }),
      output: ({ context }: any) => context.fuel,
      ...builder.region(family[level]!, ''),
    } as never,
    { actors, delays: { named: ({ context }: any) => 5 + context.fuel } } as never,
  );
}

class ChartBuilder {
  readonly #world: World;
  readonly #actors: Record<string, any>;
  readonly #level: number;
  readonly #prefix: string;

  constructor(world: World, actors: Record<string, any>, level: number, prefix: string) {
    this.#prefix = prefix;
    this.#world = world;
    this.#actors = actors;
    this.#level = level;
  }

  region({ isParallel, hasFinal, history, states }: Region, path: string): object {
    const names = states.map((_, index) => `${index === 0 ? this.#prefix : 's'}${index}`);
    const extras: Record<string, object> = {};
    if (hasFinal && !isParallel) extras['end'] = { type: 'final' };
    const histories = names.filter((_, index) => states[index]!.inner?.history !== undefined);
    const siblings = [...names, ...Object.keys(extras), ...histories.map((name) => `${name}.h`)];
    if (history !== undefined && path !== '') extras['h'] = { type: 'history', history };
    const built = states.map((state, index) => {
      const own = state.inner === undefined ? [] : [`.${this.#prefix}0`, '.s1'];
      return [names[index], this.#state(state, isParallel ? own : siblings, `${path}${index}`)];
    });
    const shape = isParallel ? { type: 'parallel' } : { initial: names[0] };
    return { ...shape, states: { ...Object.fromEntries(built), ...extras } };
  }

  #state(state: State, targets: readonly string[], path: string): object {
    const build = (transition: Transition | undefined, isEnabled?: (context: any) => boolean) =>
      transition && {
        target: transition.to === undefined ? undefined : targets[transition.to % targets.length],
        reenter: transition.reenter,
        guard: ({ context }: any) =>
          context.fuel < fuelByLevel[this.#level]! && (isEnabled?.(context) ?? true),
        actions: [burnFuel(path), ...this.#actions(transition.actions)],
      };
    const { invoke, after, inner } = state;
    const on = Object.entries(state.on).filter(([, transition]) => transition !== undefined);
    return {
      entry: [...this.#actions(state.entry), nextSerial],
      exit: this.#actions(state.exit ?? []),
      on: Object.fromEntries(on.map(([type, transition]) => [type, build(transition)])),
      after: after && { [after[0]]: build(after[1]) },
      always: build(state.always, ({ fuel }) => fuel % 4 === 1),
      invoke: invoke && {
        id: `i${path}`,
        src: invoke.isInline ? this.#actors[invoke.src] : invoke.src,
        systemId: invoke.systemId,
        input: inputOf(invoke.src),
        onDone: build(invoke.onDone),
        onError: build(invoke.onError),
        onSnapshot: build(invoke.onSnapshot),
      },
      ...(inner && this.region(inner, path)),
    };
  }

  #actions(actions: readonly Action[]): unknown[] {
    return actions.flatMap((action) => this.#action(action));
  }

  #action(action: Action): unknown {
    switch (action.do) {
      case 'raise':
        return raise(
          { type: action.type, timerId: action.id } as never,
          {
            delay: action.delay,
            id: action.id,
          } as never,
        );
      case 'cancel':
        return cancel(action.id);
      case 'send': {
        const event = ({ self }: any) => ({ type: action.type, sender: self, timerId: action.id });
        const options = { delay: action.delay, id: action.id } as never;
        if (action.target === 'parent' && this.#level > 0) return sendParent(event, options);
        return ifTargetExists(action.target, (to) => sendTo(to, event, options));
      }
      case 'forward':
        return ifTargetExists(action.target, (to, { event }) =>
          eventTypes.includes(event.type) ? forwardTo(to) : assign({}),
        );
      case 'stop':
        return stopChild(action.target === 'ref' ? ({ context }: any) => context.ref : 'p');
      case 'spawnChild':
      case 'spawn':
        return [nextSerial, this.#spawn(action)];
      case 'emit':
        return emit(({ context }: any) => ({ type: 'emitted', fuel: context.fuel }));
      case 'effect':
        return ({ context, event }: any) =>
          this.#world.effects.push(`${context.path} ${context.fuel} ${event.type}`);
      case 'peek':
        return note(({ context }) => {
          const { status, value } = context.ref?.getSnapshot() ?? {};
          return JSON.stringify([status, value]);
        });
      default:
        return note(({ context }) => {
          if (context.fuel % (this.#level === 0 ? 16 : 3) === 2) throw new RangeError('thrown');
          return 'not thrown';
        });
    }
  }

  #spawn({ do: how, src, id, systemId, isSynced }: Action & { do: 'spawn' | 'spawnChild' }) {
    const input = inputOf(src);
    // XState throws if a `systemId` is taken, which would end most runs early.
    const options = (system: any) => ({
      id,
      input,
      syncSnapshot: isSynced,
      systemId: systemId && (system.get(systemId) ? undefined : systemId),
    });
    if (how === 'spawn')
      return assign(({ spawn, system }: any) => ({ ref: spawn(src, options(system)) }));
    if (systemId === undefined) return spawnChild(this.#actors[src], options(undefined) as never);
    return enqueueActions(({ enqueue, system }: any) => enqueue.spawnChild(src, options(system)));
  }
}

function inputOf(src: string) {
  return ({ context }: any) => ({ path: `${context.path}/${context.serial}${src}` });
}

const nextSerial = assign(({ context }: any) => ({ serial: context.serial + 1 }));

function note(text: (args: any) => unknown) {
  return assign((args: any) => ({ log: [...args.context.log, text(args)] }));
}

function burnFuel(path: string) {
  return assign(({ context, event }: any) => {
    const { output, error, snapshot } = event;
    const details = JSON.stringify([output, error?.message, snapshot?.value, snapshot?.status]);
    const log = [...context.log, `${path} ${event.type} ${details}`];
    return { fuel: context.fuel + 1, log, ...(error && { error }), sender: event.sender };
  });
}

function ifTargetExists(target: string, create: (to: any, args: any) => unknown) {
  return enqueueActions((args: any) => {
    const { enqueue, context, self, system } = args;
    const byName: Record<string, unknown> = { self, parent: self, s: system.get('s') };
    if (target in byName || target === 'ref' || target === 'sender') {
      const to = byName[target] ?? context[target];
      if (to !== undefined) enqueue(create(to, args));
      return;
    }
    // The snapshot is from before this step. If the child has gone since, `sendTo` throws.
    if (context.fuel > 0 && selfChildren(self)[target] !== undefined) enqueue(create(target, args));
  });
}

/** An actor has no snapshot while it computes its first one. */
function selfChildren(self: any): Record<string, unknown> {
  try {
    return self.getSnapshot().children;
  } catch {
    return {};
  }
}

export function effectLogics({ running }: World): Record<string, unknown> {
  const register = (path: string, report: RunningEffect['report']) => {
    const effect = { received: [] as string[], report };
    running.set(path, effect);
    return effect;
  };
  const promise = ({ input: { path }, signal }: any) =>
    new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => running.delete(path));
      register(path, (kind, value) => {
        running.delete(path);
        (kind === 'done' ? resolve : reject)(value);
      });
    });
  const observable = ({ input: { path } }: any) => ({
    subscribe(observer: any) {
      register(path, (kind, value) => {
        if (kind === 'event' || kind === 'snapshot') return observer.next(value);
        running.delete(path);
        return kind === 'done' ? observer.complete() : observer.error(value);
      });
      return { unsubscribe: () => running.delete(path) };
    },
  });
  return {
    activity: activity(promise),
    promise: fromPromise(promise),
    observable: fromObservable(observable as never),
    events: fromEventObservable(observable as never),
    callback: fromCallback(({ input: { path }, sendBack, receive }: any) => {
      const { received } = register(path, (_, event) => sendBack(event));
      receive(({ type }: any) => received.push(type));
      return () => running.delete(path);
    }),
  };
}

const reportsBySource = {
  activity: ['done', 'done', 'error'],
  promise: ['done', 'done', 'error'],
  callback: ['event'],
  observable: ['snapshot', 'snapshot', 'done', 'error'],
  events: ['event', 'event', 'done', 'error'],
} as const;

/** Describes an actor with its children and the actors that its context refers to. */
export function describeActor(snapshot: any, depth = 0): unknown {
  const { status, value, context, output, error, children = {} } = snapshot;
  const describeChild = (child: AnyActorRef | undefined) =>
    child === undefined || depth > 2 ? undefined : describeActor(child.getSnapshot(), depth + 1);
  if (value === undefined) return { status, context };
  const { ref, sender, error: kept, ...data } = context;
  return {
    status,
    // The order of parallel regions decides the order of their actions.
    value: status === 'error' ? undefined : JSON.stringify(value),
    data,
    output,
    errors: [error, kept].map((one) => one instanceof Error && [one.name, one.message]),
    ref: describeChild(ref),
    sender: sender?.getSnapshot().context?.path,
    children: Object.entries(children).map(([id, child]) => [id, describeChild(child as never)]),
  };
}

export class Refused extends RangeError {}
export class Declined extends Refused {}

/** Returns one of the reports that the activity with this input can make. */
export function reportOf(path: string, choice: number): Parameters<RunningEffect['report']> {
  const kinds = reportsBySource[/[a-z]+$/u.exec(path)![0] as keyof typeof reportsBySource];
  const kind = kinds[choice % kinds.length]!;
  const output = kinds.length === 3 ? 7 : undefined;
  return [
    kind,
    { done: output, error: new Declined('no'), event: { type: 'a' }, snapshot: 3 }[kind],
  ];
}
