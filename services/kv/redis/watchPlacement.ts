/**
 * Decides whether a pipelined WATCH may go through the log, right behind the writes before it.
 *
 * Watching a missing key requires the group to track key creations, and only a WATCH that runs as a
 * query can turn that on (`../service/creationTracking.ts`). So a WATCH goes through the log
 * only if tracking is on, or if its keys almost certainly exist. If a key is missing after all, it
 * counts as changed.
 */

import type { CommandPort } from '../../platform/redis/commandPort.js';
import { commandHeaderBytes } from '../../platform/redis/protocol/commandEncoding.js';
import { fieldEnd } from '../../platform/redis/protocol/fields.js';
import { integer } from '../../platform/redis/protocol/reply.js';
import { loggedQueryBytesMax } from '../store/commands/commandTraits.js';
import { operation, setFlag, versionsFlag } from '../store/kvCommand.js';

/** The replies to a WATCH probe, which asks if the keys exist or if key creations are tracked. */
export const watchOutlook = {
  keyMissing: integer(0),
  keysExist: integer(1),
  creationsRecorded: integer(2),
} as const;

/** How long a key's local existence is not trusted after a write that may remove keys, in ms. */
const removalLagMs = 1_000;

const writesThatKeepKeys = new Set<number>([
  operation.append,
  operation.increment,
  operation.setAll,
]);

export class WatchPlacement {
  readonly #port: Pick<CommandPort, 'peek' | 'wallMs'>;
  /** The connection's latest write, if it is a SET after which the key is certain to exist. */
  #lastSet: Uint8Array | undefined;
  #lastRemovalMs = Number.NEGATIVE_INFINITY;

  constructor(port: Pick<CommandPort, 'peek' | 'wallMs'>) {
    this.#port = port;
  }

  /** Call for each write that the connection submits. */
  onWrite(command: Uint8Array): void {
    const isSet = command[0] === operation.set;
    const alwaysCreatesKey = isSet && (command[1]! & (setFlag.ifPresent | setFlag.expiresAt)) === 0;
    this.#lastSet = alwaysCreatesKey ? command : undefined;
    if (!isSet && !writesThatKeepKeys.has(command[0]!)) this.#lastRemovalMs = this.#port.wallMs();
  }

  /** Call when the connection has no write in flight, so that the remembered SET can be freed. */
  onIdle(): void {
    this.#lastSet = undefined;
  }

  mayBeLogged(watch: Uint8Array): boolean {
    if (watch.length > loggedQueryBytesMax) return false;
    if (this.#watchesKeyOfLastSet(watch)) return true;
    const probe = watch.slice();
    probe[1] = versionsFlag.outlook;
    const probeReply = this.#port.peek?.(probe);
    if (probeReply === watchOutlook.creationsRecorded) return true;
    const isStateRecent = this.#port.wallMs() - this.#lastRemovalMs >= removalLagMs;
    return probeReply === watchOutlook.keysExist && isStateRecent;
  }

  #watchesKeyOfLastSet(watch: Uint8Array): boolean {
    const set = this.#lastSet;
    if (set === undefined || fieldEnd(set, commandHeaderBytes) !== watch.length) return false;
    return watch.every((byte, offset) => offset < commandHeaderBytes || byte === set[offset]);
  }
}
