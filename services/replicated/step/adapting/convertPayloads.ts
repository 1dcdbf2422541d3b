/**
 * Converts the payloads that an older version of the machines has made.
 *
 * What an instance stores (the events of timers, the inputs of activities) is converted with its
 * state. All else carries its version, and is converted in the step that receives it.
 *
 * Invariant: a payload passes through each version's function at most once.
 *
 * If a function throws for a stored payload, the instance does not fit. Any other such error counts
 * as the machine's. An operator's payload has the active version. A running promise keeps its old
 * code and input, whereas a callback or an observable starts again.
 */
import { isPromiseLogic, parseBuiltInEvent } from '../../../../machines/xstate/xstateInternals.js';
import { copyPacked, type Packed, pack, unpack } from '../../model/packing/pack.js';
import type { PackedActor } from '../../model/packing/packedState.js';
import { Rejection } from '../../model/rejection.js';
import {
  type Activity,
  type Checkpoint,
  checkpointOf,
  parseAddress,
  payloadDigestOf,
  type Timer,
} from '../../model/state/instance.js';
import { activityEventTypes } from '../../model/stepResult.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import type { StepContext } from '../../sandbox/stepContext.js';
import {
  type ConvertPayload,
  type Migrations,
  type PayloadMigrations,
  publicNameOf,
  storedNameOf,
  type VersionCode,
  withPlaceholders,
} from '../machineVersions.js';
import { childNames } from '../validation/validatePayloads.js';
import { attemptParts, type Part } from './droppedConversions.js';
import { ownField, payloadMigrationsOf, typeOfPacked, unknownVersion } from './payloadVersions.js';

type Fields = Readonly<Record<string, Packed>>;

/** Returns a version's function for a payload, if that version has changed it. */
type Select = (changed: PayloadMigrations, payload: Packed) => ConvertPayload | undefined;

/** Whether any payload of this version may need a conversion. */
export function convertsPayloads(versionCode: Migrations | undefined, from: number): boolean {
  if (versionCode === undefined || from >= versionCode.version) return false;
  return Boolean(versionCode.payloads?.size) || convertsPayloads(versionCode.earlier, from);
}

/** Converts the payloads of one instance. Each method returns an unchanged payload itself. */
export class PayloadConverter {
  readonly #versionCode: VersionCode;
  readonly #address: string;
  readonly #machine: string;
  readonly #context: StepContext;

  constructor(versionCode: VersionCode, address: string, context: StepContext) {
    this.#versionCode = versionCode;
    this.#address = address;
    this.#machine = parseAddress(address).machine;
    this.#context = context;
  }

  startInput(input: unknown, from: number): unknown {
    const packed = pack(input, 'input');
    return unpack(
      this.#convert(packed, from, 'its input', (changed) => changed.input),
      'input',
    );
  }

  /** `receiver` returns the child that gets the event. For an outcome, that is its activity. */
  event(event: Packed, from: number, receiver: () => PackedActor | undefined): Packed {
    const [type, fields] = [String(typeOfPacked(event)), event as Fields];
    const kind = parseBuiltInEvent(type)?.kind;
    if (kind === 'done' || kind === 'error') {
      const part = kind === 'done' ? 'output' : 'error';
      return this.#withPart(fields, part, from, receiver());
    }
    if (type === activityEventTypes.event)
      return { ...fields, value: this.#plainEvent(fields['value']!, from, this.#machine) };
    if (type !== '@undelivered' || fields['event'] === undefined)
      return this.#plainEvent(event, from, this.#machine);
    const machine = storedNameOf(this.#versionCode, fields['machine'] as string);
    return { ...fields, event: this.#plainEvent(fields['event'], from, machine) };
  }

  timer(timer: Timer, from: number, receiver: PackedActor | undefined): Timer {
    if (timer.event === undefined) return timer;
    const { from: ownVersion = from, payloadDigest: _, ...rest } = timer;
    const event = this.event(timer.event, ownVersion, () => receiver);
    return event === timer.event ? timer : { ...rest, event, ...payloadDigestOf(event) };
  }

  /** Converts the outcome that a parent can still read from the snapshot of an ended child. */
  endedChild(child: PackedActor, from: number): PackedActor {
    const field = child.state === undefined ? 'snapshot' : 'state';
    const withOutput = this.#withPart(child[field] as Fields, 'output', from, child);
    return { ...child, [field]: this.#withPart(withOutput, 'error', from, child) };
  }

  /**
   * A claimed promise goes on under its old code, so its claim keeps the version and the input of
   * that code. Logic that exchanges events with its parent starts again under the new code.
   */
  activity(activity: Activity, from: number, child: PackedActor): Activity {
    if (activity.claim !== undefined)
      this.#assertNotRenamed(child, attemptParts, activity.claim.release ?? from);
    if (payloadMigrationsOf(this.#versionCode, this.#machine, from).length === 0) return activity;
    const { claim, payloadDigest: _, ...rest } = activity;
    const { input: oldInput = pack(undefined, 'input') } = activity;
    const { input } = this.#withPart({ input: oldInput }, 'input', from, child);
    const isChanged = input !== oldInput;
    const saved = rest.checkpoint && {
      checkpoint: this.checkpoint(rest.checkpoint.value, from, child),
    };
    const converted = { ...rest, ...(isChanged && { input }), ...saved, ...payloadDigestOf(input) };
    const logic = this.#versionCode.machines.get(this.#machine)!.activityLogic(activity.source);
    if (claim === undefined || !isPromiseLogic(logic)) return converted;
    return {
      ...converted,
      claim: { release: from, ...(isChanged && { input: oldInput }), ...claim },
    };
  }

  checkpoint(checkpoint: Packed, from: number, child: PackedActor | undefined): Checkpoint {
    return checkpointOf(this.#withPart({ checkpoint }, 'checkpoint', from, child)['checkpoint']!);
  }

  #plainEvent(event: Packed, from: number, machine: string): Packed {
    const name = `the event ${String(typeOfPacked(event))}`;
    const select: Select = ({ events }, old) => ownField(events, typeOfPacked(old));
    const converted = this.#convert(event, from, name, select, machine);
    const type = typeOfPacked(converted);
    if (converted === event || (typeof type === 'string' && !type.startsWith('xstate.')))
      return converted;
    throw new Rejection('invalid', `migratePayloads must return an event with a type for ${name}`);
  }

  #withPart(fields: Fields, part: Part, from: number, child: PackedActor | undefined): Fields {
    if (child === undefined || fields[part] === undefined) return fields;
    this.#assertNotRenamed(child, [part], from);
    const name = listedNameOf(child);
    const select: Select = ({ actors }) => ownField(actors, name)?.[part];
    const value = this.#convert(fields[part], from, `the ${part} of ${name}`, select);
    return value === fields[part] ? fields : { ...fields, [part]: value };
  }

  /** Throws if a version in `before` may list the child's logic under another name. */
  #assertNotRenamed(child: PackedActor, parts: readonly Part[], from: number): void {
    const has = ({ machines }: VersionCode, name: string): boolean =>
      childNames(machines.get(this.#machine)!.chart.original).includes(name);
    for (let link = this.#versionCode.earlier; link && link.version > from; link = link.earlier) {
      const actors = link.payloads?.get(this.#machine)?.actors ?? {};
      const lost = Object.keys(actors).find(
        (name) => parts.some((part) => actors[name]?.[part]) && !has(this.#versionCode, name),
      );
      const name = listedNameOf(child);
      if (lost === undefined || has(link, name) || !has(this.#versionCode, name)) continue;
      const problem = `version ${link.version} converts payloads of ${lost}, which may be ${name}`;
      const remedy = 'first upgrade to that version, and let older attempts end';
      throw new Rejection('unfit', `${problem}; ${remedy}`);
    }
  }

  #convert(old: Packed, from: number, name: string, select: Select, machine = this.#machine) {
    let [payload, oldVersion] = [old, from];
    for (const [version, changed] of payloadMigrationsOf(this.#versionCode, machine, from)) {
      const convert = select(changed, payload);
      if (convert === undefined) continue;
      if (from === unknownVersion) {
        const subject = `version ${version} of ${publicNameOf(this.#versionCode, machine)}`;
        const remedy = 'give the client its `version`, or reload an outdated page';
        throw new Rejection('unfit', `${subject} has changed the meaning of ${name}; ${remedy}`);
      }
      const value = unpack(copyPacked(payload), name, withPlaceholders);
      const valueVersion = oldVersion;
      payload = inSandbox(this.#context, `migratePayloads ${this.#address}`, () =>
        pack(convert(value, valueVersion), `${name} from migratePayloads`, withPlaceholders),
      );
      oldVersion = version;
    }
    return payload;
  }
}

function listedNameOf({ src, id }: PackedActor): string {
  return src.startsWith('xstate.') ? id : src;
}
