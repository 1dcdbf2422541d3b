/**
 * Encodes a run as a URL fragment: `v=1&digest=…&at=…&bug=…&schedule=…`. The schedule is a schedule
 * file, compressed with raw deflate and encoded as base64url. The caller does the compression.
 */

export interface LinkFields {
  readonly digest: string | undefined;
  /** The position of the playback cursor, in virtual ms. */
  readonly atMs: number;
  readonly bug: string | undefined;
  readonly schedule: string;
}

/** The maximum length of the URL fragment. Chat programs and proxies truncate longer links. */
export const fragmentLengthMax = 8_000;

/** The largest schedule that a link or file may hold, in bytes. */
export const scheduleBytesMax = 512 * 1_024;

export function fragmentOf({ digest, atMs, bug, schedule }: LinkFields): string {
  const fields = Object.entries({ v: 1, digest, at: atMs, bug, schedule });
  return fields
    .flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`))
    .join('&');
}

/** Parses a URL fragment. Throws a RangeError with a message for the user if it is invalid. */
export function parseFragment(fragment: string): LinkFields {
  if (fragment.length > fragmentLengthMax) {
    throw new RangeError(`it is longer than ${fragmentLengthMax} characters; share a file instead`);
  }
  const fields = new Map(fragment.split('&').map((it) => it.split('=', 2) as [string, string]));
  const [version, schedule] = [fields.get('v'), fields.get('schedule') ?? ''];
  if (version !== undefined && version !== '1') throw new RangeError('its version is unknown');
  if (version === undefined || !/^[\w-]+$/u.test(schedule)) {
    throw new RangeError('it holds no schedule');
  }
  const atMs = Number(fields.get('at') ?? 0);
  if (!(atMs >= 0)) throw new RangeError('its time is not a number of ms');
  return { digest: fields.get('digest'), atMs, bug: fields.get('bug'), schedule };
}

export const linkErrors = {
  damaged: 'its schedule is damaged or cut short',
  tooLarge: `its schedule is larger than ${scheduleBytesMax / 1_024} KiB`,
} as const;
