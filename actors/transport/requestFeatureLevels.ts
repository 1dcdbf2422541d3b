/**
 * Checks the feature level that each request kind requires. An older server would close the
 * connection on an unknown kind, which fails all other requests on that connection. A request is
 * therefore never sent to a server that is too old for it.
 */

import type { ServerId } from '../../machines/state/entry.js';
import { capabilities, featureLevelOfKind } from '../capabilities.js';
import type { ForwardAnswer } from './transport.js';

/** Returns the feature level that a server needs for this request kind; 0 if all support it. */
export function requiredFeatureLevel(kind: string): number {
  const level = featureLevelOfKind(kind);
  return level === capabilities.basics ? 0 : level;
}

/** Returns an error response if a receiving server's release is too old for the request. */
export function checkFeatureLevels(
  featureLevels: ReadonlyMap<ServerId, number> | undefined,
  kind: string,
  isRecipient: (id: ServerId) => boolean = () => true,
): ForwardAnswer | undefined {
  const requiredLevel = requiredFeatureLevel(kind);
  if (requiredLevel === 0) return undefined;
  for (const [id, level] of featureLevels ?? []) {
    if (level >= requiredLevel || !isRecipient(id)) continue;
    return { type: 'threw', message: olderReleaseMessage(`server ${id}`) };
  }
  return undefined;
}

export function olderReleaseMessage(server: string): string {
  return `${server} runs an older release, which does not know this command; upgrade it first`;
}
