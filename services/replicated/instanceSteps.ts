/**
 * Applies events, timers and activity outcomes to the instances of one server, and serves views of
 * their state. Every change is a deterministic function of the log.
 */
import type { EventObject } from 'xstate';
import { outcomeEvent, waitingFor } from './activities/claims.js';
import type { Settled } from './activities/systemCommand.js';
import { type Draft, followed, released } from './draft.js';
import { asFailed, NobodyHears, refusalOf, revived } from './failure.js';
import type { HostedMachine } from './hostedMachine.js';
import { type Activity, addressOf, type Instance, partsOf, type Timer } from './instance.js';
import {
  type InstanceCommand,
  type InstanceView,
  readAddress,
  readEvent,
} from './instanceCommand.js';
import { InstanceViews } from './instanceViews.js';
import { limits } from './limits.js';
import { errorOf } from './packing/packedError.js';
import { parsedState, textOf } from './packing/packedState.js';
import { unpack } from './packing/unpack.js';
import { type Release, type Releases, stateIn } from './releases.js';
import type { Stepped } from './stepped.js';
import { type Occasion, seedOf } from './validation/stepContext.js';

export interface InstanceStepsOptions {
  readonly releases: Releases;
  /** How long a final instance is retained, in ms of log time. */
  readonly finalKeptMs: number;
  readonly isSimulated?: boolean | undefined;
}

/** The timer or activity that sent an event. */
interface Origin {
  readonly at: number;
  /** The sequence number of the timer or activity. */
  readonly number: number;
  readonly activity?: Activity;
}

export class InstanceSteps extends InstanceViews {
  readonly #finalKeptMs: number;
  readonly #failed: (instance: Instance) => void;

  /** `onFailure` is called for each instance that fails. */
  constructor(
    { releases, finalKeptMs, isSimulated = false }: InstanceStepsOptions,
    failed: (instance: Instance) => void,
  ) {
    super(releases, isSimulated);
    this.#failed = failed;
    this.#finalKeptMs = finalKeptMs;
  }

  /**
   * Applies an event, and creates the instance if needed. If the machine throws, the event has no
   * effect.
   */
  send(command: InstanceCommand, index: number, at: number): InstanceView {
    const release = this.release(command.release ?? 1);
    this.population.release = release.version;
    this.fireDue(at, limits.firedPerCommandMax);
    const { machine, key } = readAddress(command, release.machines);
    const event = readEvent(command);
    const address = addressOf(machine.name, key);
    // This instance's overdue timers fire before the event, even beyond the per-entry limit.
    this.#fireOwn(address, at);
    const occasion = this.occasion(at, seedOf(index, address));
    const instance = this.population.get(address);
    if (instance === undefined) return this.#begin(machine, key, event, occasion);
    const draft = this.#drafted(release, instance, event, occasion);
    if (draft !== undefined) return this.#keep(address, draft);
    return this.viewOf(instance);
  }

  // ---- activities

  /**
   * Applies the outcome of an activity. Ignores it if its claim is stale or the activity was
   * cancelled.
   */
  settle(settled: Settled, at: number): void {
    const { number, token } = settled;
    const waiting = waitingFor(this.population, number);
    if (waiting === undefined || waiting.activity.claim?.token !== token) return;
    const { instance, activity } = waiting;
    const activities = instance.activities.filter((one) => one !== activity);
    const event = outcomeEvent(activity.id, settled);
    this.#happen({ ...instance, activities }, event, { at, number, activity });
  }

  /**
   * Resumes a failed instance: redelivers the event on which its machine threw, or reruns the
   * failed activity. Throws, with no effect, if the instance fails again.
   */
  retry(instance: Instance, index: number, at: number): InstanceView {
    const { address } = instance;
    const { instance: whole, event, lastNumber } = revived(instance, this.population.lastNumber);
    if (event !== undefined) {
      const occasion = this.occasion(at, seedOf(index, address));
      const again = unpack(event, 'event') as EventObject;
      const draft = this.#drafted(this.release(), whole, again, occasion, lastNumber);
      if (draft !== undefined) return this.#keep(address, draft);
    }
    const after = this.population.change({ ...whole, lastNumber });
    const { version, text } = after;
    this.watchers.tell({ address, version, text, emitted: [] });
    return this.viewOf(after);
  }

  // ---- timers

  /**
   * Fires up to `firedMax` due timers. Timers armed meanwhile wait for the next entry, so that a
   * timer that re-arms itself cannot starve the others.
   */
  fireDue(at: number, firedMax: number): void {
    this.at = at;
    const { lastNumber } = this.population;
    for (let fired = 0; fired < firedMax; fired++) {
      const due = this.population.earliest();
      if (due === undefined || due.timer.dueMs > at || due.timer.number > lastNumber) return;
      this.#fire(due.instance, due.timer, at);
    }
  }

  /**
   * Removes a final instance whose retention has expired. An instance that ended in an error under
   * rules 1 becomes a failed instance instead, if the log has moved to rules 2.
   */
  #end(instance: Instance): void {
    const { error, ...state } = parsedState(instance.text);
    if (state.status !== 'error' || this.population.rules === 1) return this.forget(instance);
    const { lastNumber } = this.population;
    const failure = { timers: [], activities: [] };
    const reason = error ?? null;
    const text = JSON.stringify(state);
    this.population.change({ ...instance, text, timers: [], failure, reason, lastNumber });
  }

  /** Removes an instance in any state. The next event for its key creates a new one. */
  forget(instance: Instance): void {
    this.population.remove(instance);
    const { address } = instance;
    const { version } = this.population;
    this.watchers.tell({ address, version, text: undefined, emitted: [] });
  }

  #fireOwn(address: string, at: number): void {
    const due = this.population.get(address)?.timers.filter(({ dueMs }) => dueMs <= at) ?? [];
    for (const { number } of due.toSorted(byTime)) {
      const instance = this.population.get(address);
      // An earlier timer may have cancelled this one or removed the instance.
      const timer = instance?.timers.find((one) => one.number === number);
      if (timer !== undefined) this.#fire(instance!, timer, at);
    }
  }

  #fire(instance: Instance, timer: Timer, at: number): void {
    if (timer.event === undefined) return this.#end(instance);
    const event = unpack(timer.event, 'event') as EventObject;
    const timers = released(instance.timers, timer);
    this.#happen({ ...instance, timers }, event, { at, number: timer.number });
  }

  // ---- steps

  #begin(
    machine: HostedMachine,
    key: string,
    event: EventObject,
    occasion: Occasion,
  ): InstanceView {
    if (this.population.instances >= limits.instancesMax) {
      throw new Error(`the limit of ${limits.instancesMax} instances is reached`);
    }
    const initial = machine.begin(key, occasion);
    const { lastNumber } = this.population;
    const { state } = initial;
    const empty: Draft = { state, timers: [], activities: [], emitted: [], lastNumber };
    const begun = this.#followed(empty, initial, occasion);
    // A machine whose initial state is final receives no event.
    const isActive = state.status === 'active';
    // Round-trip the initial state through JSON, like every later state.
    const stepped = isActive
      ? machine.step(parsedState(textOf(state)), event, occasion)
      : undefined;
    const draft = stepped === undefined ? begun : this.#followed(begun, stepped, occasion);
    return this.#keep(addressOf(machine.name, key), draft);
  }

  /**
   * Applies an event from a timer or an activity, which must already be removed from `instance`.
   * There is no caller to throw to, so errors go to the watchers.
   */
  #happen(instance: Instance, event: EventObject, { at, number, activity }: Origin): void {
    const { address } = instance;
    const { lastNumber } = this.population;
    // Outside the `try`: a server that lacks this version must stop, not reject the event.
    const release = this.release();
    try {
      const occasion = this.occasion(at, seedOf(-number, address));
      const draft = this.#drafted(release, instance, event, occasion);
      if (draft === undefined) this.population.change({ ...instance, lastNumber });
      else this.#keep(address, draft);
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown : new Error(String(thrown));
      const isFailure = this.population.rules > 1;
      const after = isFailure ? asFailed(instance, { event, error, activity }) : instance;
      const { version } = this.population.change({ ...after, lastNumber });
      if (isFailure) this.#failed(after);
      const rejected = { event, error };
      const text = JSON.stringify(this.updateOf(address).state);
      this.watchers.tell({ address, version, text, emitted: [], rejected });
    }
  }

  /** Computes the effect of an event without storing it. Returns undefined if nothing changes. */
  #drafted(
    release: Release,
    instance: Instance,
    event: EventObject,
    occasion: Occasion,
    lastNumber = this.population.lastNumber,
  ): Draft | undefined {
    const { address, timers, activities } = instance;
    const state = stateIn(release, instance, occasion);
    if (state.status !== 'active') throw refusalOf(instance);
    const machine = release.machines.get(partsOf(address).machine)!;
    const stepped = machine.step(state, event, occasion);
    if (stepped === undefined) return undefined;
    const { error, status } = stepped.state;
    if (status === 'error' && this.population.rules > 1) {
      throw new NobodyHears(errorOf(error).message, { cause: errorOf(error) });
    }
    const draft = { state, timers, activities, emitted: [], lastNumber };
    return this.#followed(draft, stepped, occasion);
  }

  #followed(draft: Draft, stepped: Stepped, { at }: Occasion): Draft {
    const { rules } = this.population;
    return followed(draft, stepped, { at, finalKeptMs: this.#finalKeptMs, rules });
  }

  #keep(address: string, draft: Draft): InstanceView {
    const { state, timers, activities, emitted, lastNumber } = draft;
    const text = textOf(state);
    if (this.population.timers + timers.length > limits.timersMax) {
      throw new Error(`the limit of ${limits.timersMax} pending timers is reached`);
    }
    const { release } = this.population;
    const successor = { address, text, timers, activities, lastNumber, release };
    const { version } = this.population.change(successor);
    this.watchers.tell({ address, version, text, emitted });
    return { version, snapshot: state, ...this.ofRelease };
  }
}

function byTime(one: Timer, other: Timer): number {
  return one.dueMs - other.dueMs || one.number - other.number;
}
