/** Decodes the schedule that is embedded in a playground URL. The URL is never fetched. */
import { inflateRawSync } from 'node:zlib';
import { linkErrors, parseFragment, scheduleBytesMax } from '../../ui/playground/link.js';
import { badInput } from '../cliError.js';

export function isLink(argument: string): boolean {
  return /^(?:https?|file):\/\//u.test(argument);
}

/** Returns the schedule's text. Throws a `CliError` if the link is malformed or too large. */
export function scheduleOfLink(link: string): string {
  try {
    const { schedule, bug } = parseFragment(link.slice(link.indexOf('#') + 1));
    const text = decompress(schedule);
    if (bug !== undefined) console.error('raftchart: running the real servers, without the bug');
    return text;
  } catch (cause) {
    throw badInput(`the link cannot be read: ${(cause as Error).message}`, cause);
  }
}

function decompress(encoded: string): string {
  try {
    const options = { maxOutputLength: scheduleBytesMax };
    return inflateRawSync(Buffer.from(encoded, 'base64url'), options).toString();
  } catch (cause) {
    const isTooLarge = (cause as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE';
    throw new RangeError(isTooLarge ? linkErrors.tooLarge : linkErrors.damaged, { cause });
  }
}
