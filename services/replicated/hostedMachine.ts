/**
 * Steps the instances of one machine. An instance's state is JSON, and nothing else: each step
 * unpacks it, steps, and packs what came of it. So a server that has just read a snapshot and one
 * that never stopped step from the same, a step that throws leaves nothing behind, and what was
 * changed in place is not kept by accident.
 *
 * XState's exported `transition()` builds a whole actor for every call. This keeps one scope and
 * calls the machine's own, with effects as data.
 */
import type { AnyActorScope, AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import {
  activeNodes,
  type OwnParams,
  ownActions,
  type Performed,
  reconfigured,
} from '../../machines/xstateInternals.js';
import { limits } from './limits.js';
import { type Packed, pack } from './packing/pack.js';
import { type PackedState, packSnapshot, resolvedSnapshot } from './packing/packedState.js';
import { unpack } from './packing/unpack.js';
import type { Begun, Stepped, TimerOrder } from './stepped.js';
import { FirstSteps } from './validation/firstSteps.js';
import { invocationsOf, type Work } from './validation/invocations.js';
import { mutedScope } from './validation/mutedScope.js';
import { areTrapsSet, withTraps } from './validation/platformTraps.js';
import { type Occasion, onOccasion } from './validation/stepContext.js';

export interface HostedMachineOptions {
  readonly name: string;
  readonly machine: AnyStateMachine;
  /** What an instance is created with. */
  readonly input: (key: string) => unknown;
  /** As `areTrapsSet` has it. */
  readonly traps: boolean | undefined;
}

export class HostedMachine {
  readonly name: string;
  readonly #machine: AnyStateMachine;
  readonly #input: (key: string) => unknown;
  readonly #traps: boolean | undefined;
  readonly #scope: AnyActorScope;
  readonly #first = new FirstSteps();
  #emitted: EventObject[] = [];
  #timers: TimerOrder[] = [];
  #begun: Begun[] = [];
  /** What it may invoke. */
  readonly #works: ReadonlyMap<string, Work>;
  readonly #ids: ReadonlySet<string>;

  constructor({ name, machine, input, traps }: HostedMachineOptions) {
    this.name = name;
    this.#machine = ownCopy(machine);
    const invocations = invocationsOf(machine);
    this.#works = new Map(invocations.map(({ source, work }) => [source, work!]));
    this.#ids = new Set(invocations.map(({ id }) => id));
    this.#input = input;
    this.#traps = traps;
    this.#scope = mutedScope(this.#machine, (action) => this.#perform(action));
  }

  /** The state of a new instance. Throws what its machine throws. */
  begin(key: string, occasion: Occasion): Stepped {
    const begin = () =>
      this.#step(occasion, () => {
        const snapshot = this.#machine.getInitialSnapshot(this.#scope, this.#input(key));
        if (snapshot.status === 'error') throw snapshot.error;
        return snapshot as AnyMachineSnapshot;
      });
    return (this.#isTrapped(occasion) ? this.#first.compare('', begin, () => begin) : begin())!;
  }

  /**
   * What an event makes of a state; undefined if nothing. Throws what the machine throws, and for
   * what cannot be replicated; nothing has happened then.
   */
  step(state: PackedState, event: EventObject, occasion: Occasion): Stepped | undefined {
    const step = () => this.#stepFrom(state, event, occasion);
    if (!this.#isTrapped(occasion)) return step();
    return this.#first.compare(`${event.type} ${JSON.stringify(state.value)}`, step, () => {
      const text = JSON.stringify([state, pack(event, 'event')]);
      const [sameState, sameEvent] = JSON.parse(text) as [PackedState, Packed];
      return () => this.#stepFrom(sameState, unpack(sameEvent, 'event') as EventObject, occasion);
    });
  }

  #stepFrom(state: PackedState, event: EventObject, occasion: Occasion): Stepped | undefined {
    const before = resolvedSnapshot(this.#machine, state);
    return this.#step(occasion, () => {
      const after = this.#machine.transition(before, event, this.#scope);
      const hasEffects = this.#emitted.length + this.#timers.length + this.#begun.length > 0;
      return after === before && !hasEffects ? undefined : (after as AnyMachineSnapshot);
    });
  }

  /** Whether this machine has the state of an instance. */
  has(state: PackedState): boolean {
    try {
      resolvedSnapshot(this.#machine, state);
      return true;
    } catch {
      return false;
    }
  }

  /** What is to be done for an activity, if this machine still has it. */
  workOf(source: string): Work | undefined {
    return this.#works.get(source);
  }

  #step(occasion: Occasion, run: () => AnyMachineSnapshot | undefined): Stepped | undefined {
    this.#emitted = [];
    this.#timers = [];
    this.#begun = [];
    let invocations: readonly string[] = [];
    // What a context computes when it is read is part of the step.
    const pack = () => {
      const snapshot = run();
      if (snapshot === undefined) return undefined;
      invocations = this.#invocationsIn(snapshot);
      return packSnapshot(snapshot, (id) => this.#ids.has(id));
    };
    const state = onOccasion(occasion, this.#isTrapped(occasion) ? () => withTraps(pack) : pack);
    if (state === undefined) return undefined;
    // Of two of one name the later one counts, and what was left at once has not begun.
    const begun = this.#begun.filter(
      ({ id }, place, all) =>
        invocations.includes(id) && !all.slice(place + 1).some((later) => later.id === id),
    );
    return { state, emitted: this.#emitted, timers: this.#timers, invocations, begun };
  }

  #isTrapped({ isSimulated }: Occasion): boolean {
    return areTrapsSet(this.#traps, isSimulated);
  }

  #invocationsIn(snapshot: AnyMachineSnapshot): readonly string[] {
    if (this.#ids.size === 0 || snapshot.status !== 'active') return [];
    return activeNodes(snapshot).flatMap((node) => node.invoke.map(({ id }) => id));
  }

  #perform({ type, params }: Performed): void {
    const given = params as OwnParams;
    switch (type) {
      case ownActions.assign:
      case ownActions.enqueueActions:
      // What is invoked ends with its state, as `#invocationsIn` finds.
      case ownActions.stopChild:
        return;
      case ownActions.spawnChild:
        return this.#invoke(given);
      case ownActions.emit:
        return this.#emit(given.event);
      case ownActions.raise:
        return this.#arm(given);
      case ownActions.cancel:
        this.#timers.push({ type: 'cancel', id: given.sendId });
        return;
      default:
        throw new Error(`action ${type} would happen on every server; ${emitInstead}`);
    }
  }

  #emit(event: Partial<EventObject> | undefined): void {
    if (typeof event?.type !== 'string')
      throw new Error('what is emitted is an object with a type');
    // It is told far away as well.
    pack(event, 'an emitted event');
    this.#emitted.push(event as EventObject);
  }

  #invoke({ id = '', src: source, input }: OwnParams): void {
    if (!this.#works.has(source) || !this.#ids.has(id)) {
      throw new Error(`child actor ${id} would run on every server; invoke an activity()`);
    }
    const packed = input === undefined ? {} : { input: pack(input, `the input of ${id}`) };
    this.#begun.push({ id, source, ...packed });
  }

  /** One without a delay is none of the world's business. */
  #arm({ event, id, delay }: OwnParams): void {
    if (delay === undefined) return;
    const { delayMsMax } = limits;
    if (!(delay <= delayMsMax)) throw new Error(`a delay of ${delay} ms: at most ${delayMsMax}`);
    const delayMs = Math.max(0, Math.ceil(delay));
    const packed = pack(event, `the event of timer ${id ?? event.type}`);
    this.#timers.push({ type: 'arm', id, delayMs, event: packed });
  }
}

const emitInstead = 'emit() an event, and act on it where you listen';

/**
 * The same machine, but each instance has an initial context of its own, and none runs for ever.
 */
function ownCopy(machine: AnyStateMachine): AnyStateMachine {
  const { config } = machine;
  const context = config.context as unknown;
  const { microstepsMax } = limits;
  const { maxIterations = microstepsMax } = config.options ?? {};
  const options = { ...config.options, maxIterations: Math.min(maxIterations, microstepsMax) };
  if (typeof context === 'function' || context === undefined) {
    return reconfigured(machine, { options });
  }
  const text = JSON.stringify(pack(context, 'context'));
  const fresh = () => unpack(JSON.parse(text), 'context');
  return reconfigured(machine, { options, context: fresh });
}
