/** The option `migratePayloads`, and what a client must say about the version of its payloads. */

import { fieldsOf, type Packed } from '../../model/packing/pack.js';
import type { SendCommand, SenderVersion } from '../../model/state/instanceCommand.js';
import type { Migrations, PayloadMigrations } from '../machineVersions.js';

/** Stands for the version of a sender that has not named one. */
export const unknownVersion = 0;

/** Returns the versions above `from` that convert payloads of this machine, oldest first. */
export function payloadMigrationsOf(
  versionCode: Migrations | undefined,
  machine: string,
  from: number,
): readonly (readonly [version: number, PayloadMigrations])[] {
  if (versionCode === undefined || from >= versionCode.version) return [];
  const earlier = payloadMigrationsOf(versionCode.earlier, machine, from);
  const own = versionCode.payloads?.get(machine);
  return own === undefined ? earlier : [...earlier, [versionCode.version, own]];
}

export function ownField<T>(object: Readonly<Record<string, T>> | undefined, name: unknown) {
  return typeof name === 'string' && object && Object.hasOwn(object, name)
    ? object[name]
    : undefined;
}

export function typeOfPacked(event: Packed): unknown {
  return Object(fieldsOf(event)).type;
}

/** Returns the fields with which a client of this version sends these payloads. */
export function senderVersionOf(
  versionCode: Migrations,
  machine: string,
  { events, start }: Pick<SendCommand, 'events' | 'start'>,
): SenderVersion {
  const { version, withoutCode } = versionCode;
  // An empty log of an earlier release begins at `release`, whose default is 1.
  if (withoutCode === 'unversioned')
    return version > 1 ? { release: version, isUnversioned: true } : {};
  if (version === 1) return { release: version };
  // Without the code, any payload may be one that has changed.
  if (withoutCode === 'versioned') return { release: version, releaseMin: version };
  const [releaseMin] =
    payloadMigrationsOf(versionCode, machine, 0).findLast(
      ([, changed]) =>
        (changed.input !== undefined && typeof start === 'object' && start.input !== undefined) ||
        events.some((event) => ownField(changed.events, typeOfPacked(event))),
    ) ?? [];
  return releaseMin === undefined ? { release: version } : { release: version, releaseMin };
}

/** Returns the version that has made the payloads of a command. */
export function versionOfSender({
  release: machinesVersion,
  isUnversioned,
}: SenderVersion): number {
  return isUnversioned === true || !Number.isInteger(machinesVersion)
    ? unknownVersion
    : machinesVersion!;
}

/** Validates the option `version` of a client that lacks the machines' code. */
export function assertClientVersion(version: number | undefined): void {
  if (version === undefined || (Number.isSafeInteger(version) && version >= 1)) return;
  throw new RangeError(`version: ${version} is not an integer of at least 1`);
}
