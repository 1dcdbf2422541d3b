/**
 * Refuses a payload whose function in `migratePayloads` a later deploy has dropped.
 *
 * A group's stored charts remember what each of its versions has listed. The check of a deploy
 * compares the payloads that instances hold with that record, and a step compares the one that it
 * receives.
 *
 * Limit: a deploy can rename activities, so one dropped function counts for all of its machine.
 *
 * A refused call is `unfit`, and a message returns as `threw`. An outcome or an `@undelivered`
 * event fails its instance, until the function is back and an operator retries it. A group cannot
 * remember a version that it has missed, so the check also refuses to drop a function while some
 * group is below its version.
 */
import { parseBuiltInEvent } from '../../../../machines/xstate/xstateInternals.js';
import type { Packed } from '../../model/packing/pack.js';
import { Rejection } from '../../model/rejection.js';
import { type Instance, parseAddress } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { StoredChart, StoredCharts } from '../../model/state/storedCharts.js';
import { activityEventTypes } from '../../model/stepResult.js';
import { type Migrations, storedNameOf, type VersionCode } from '../machineVersions.js';
import { childNames } from '../validation/validatePayloads.js';
import { payloadMigrationsOf, typeOfPacked, unknownVersion } from './payloadVersions.js';

/** The payloads that an attempt makes, under the code that has claimed it. */
export const attemptParts = ['output', 'error', 'checkpoint'] as const;
const parts = ['input', ...attemptParts] as const;

export type Part = (typeof parts)[number];

/** Returns, by the path of each function in `migratePayloads`, the newest version that has it. */
export function conversionsOf(
  versionCode: Migrations,
  machine: string,
): Pick<StoredChart, 'conversions'> {
  const conversions: Record<string, number> = {};
  for (const [version, { input, events, actors }] of payloadMigrationsOf(versionCode, machine, 0)) {
    if (input !== undefined) conversions['input'] = version;
    for (const [type, convert] of Object.entries(events ?? {}))
      if (convert !== undefined) conversions[`events.${type}`] = version;
    for (const [name, actor] of Object.entries(actors ?? {}))
      for (const part of parts) if (actor?.[part]) conversions[`actors.${name}.${part}`] = version;
  }
  return Object.keys(conversions).length === 0 ? {} : { conversions };
}

/** Each method throws if `release` lacks a function that a payload of one instance needs. */
export class ConversionCheck {
  readonly #charts: StoredCharts | undefined;
  readonly #versionCode: VersionCode;
  readonly #machine: string;

  constructor(charts: StoredCharts | undefined, versionCode: VersionCode, address: string) {
    this.#charts = charts;
    this.#versionCode = versionCode;
    this.#machine = parseAddress(address).machine;
  }

  startInput(from: number): void {
    this.#assertKept('input', from, this.#machine);
  }

  event(event: Packed | undefined, from: number, machine = this.#machine): void {
    if (event === undefined) return;
    const [type, fields] = [String(typeOfPacked(event)), event as Record<string, Packed>];
    const kind = parseBuiltInEvent(type)?.kind;
    if (kind === 'done' || kind === 'error') this.actor(kind === 'done' ? 'output' : kind, from);
    else if (type === activityEventTypes.event) this.event(fields['value'], from);
    else if (type === '@undelivered')
      this.event(
        fields['event'],
        from,
        storedNameOf(this.#versionCode, fields['machine'] as string),
      );
    else this.#assertKept(`events.${type}`, from, machine);
  }

  actor(part: Part, from: number): void {
    const machine = this.#machine;
    const pathsIn = (chart: Pick<StoredChart, 'conversions'> | undefined): string[] =>
      Object.entries(chart?.conversions ?? {}).flatMap(([path, version]) =>
        version > from && path.startsWith('actors.') && path.endsWith(`.${part}`) ? path : [],
      );
    const needed = pathsIn(this.#charts?.machines.get(machine));
    const chart = this.#versionCode.machines.get(machine)?.chart.original;
    if (needed.length === 0 || chart === undefined) return;
    const current = new Set(childNames(chart).map((name) => `actors.${name}.${part}`));
    // The function of an activity that the chart lacks may be listed under its new name.
    const listsAny = pathsIn(conversionsOf(this.#versionCode, machine)).length > 0;
    for (const path of needed)
      if (current.has(path) || !listsAny) this.#assertKept(path, from, machine);
  }

  #assertKept(path: string, from: number, machine: string): void {
    if ((this.#charts?.machines.get(machine)?.conversions?.[path] ?? 0) <= from) return;
    if ((conversionsOf(this.#versionCode, machine).conversions?.[path] ?? 0) > from) return;
    const problem =
      from === unknownVersion
        ? `the meaning of ${path} has changed; give the client its \`version\`, or reload the page`
        : `a payload of version ${from} is not converted yet; keep ${path} in \`migratePayloads\``;
    throw new Rejection('unfit', problem);
  }
}

/** What selects the conversion of a message, without its payload. */
export interface ParkedEvent {
  readonly event: Packed;
  readonly from: number;
}

/** Returns the events of earlier versions that wait in the inbox of an instance. */
export function parkedEventsOf(
  { outbox, machinesVersion: active }: InstanceStore,
  address: string,
): readonly ParkedEvent[] {
  return outbox.inboxes.of(address).flatMap(({ event: json, release: from = active, isBounce }) => {
    if (from >= active) return [];
    const { type, machine, event } = JSON.parse(json) as Record<
      'type' | 'machine' | 'event',
      Packed
    >;
    const returned = isBounce && { machine, event: { type: String(typeOfPacked(event)) } };
    return { event: { type, ...returned }, from };
  });
}

/** Throws if `release` lacks a function for a payload that an instance holds or awaits. */
export function assertKeepsConversions(
  instance: Omit<Instance, 'digest'>,
  charts: StoredCharts | undefined,
  versionCode: VersionCode,
  parked: readonly ParkedEvent[] = [],
): void {
  const { address, pause, failure, timers, release: own } = instance;
  const check = new ConversionCheck(charts, versionCode, address);
  for (const message of pause?.inbox ?? [])
    check.event(JSON.parse(message.event), message.release ?? own);
  for (const { event, from = own } of failure ? [failure, ...failure.timers] : timers)
    check.event(event, from);
  for (const { event, from } of parked) check.event(event, from);
  const start = failure?.onRetry;
  if (typeof start === 'object')
    new ConversionCheck(charts, versionCode, start.to).startInput(start.release ?? own);
  for (const { claim, checkpoint } of (failure ?? instance).activities) {
    check.actor('input', own);
    if (checkpoint !== undefined) check.actor('checkpoint', own);
    if (claim === undefined || failure !== undefined) continue;
    for (const part of attemptParts) check.actor(part, claim.release ?? own);
  }
}
