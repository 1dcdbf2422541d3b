/** Serves the reads and watches of a caller that waits for its open call; see `openCall.ts`. */
import type { PackedState } from '../../model/packing/packedState.js';
import type { EventOutcome, InstanceQuery, VersionTag } from '../../model/state/instanceCommand.js';
import { callsTopicOf, findOpenCall, isOpen } from '../../model/state/openCall.js';
import type { InstanceViews } from '../instanceViews.js';
import { validateAfter } from './changeFeed.js';
import type { Unsubscribe } from './watchable.js';

export interface CallQuery extends Pick<InstanceQuery, 'machine' | 'key'> {
  readonly callId: string;
  /** A version at which the call was open. A server that has not passed it reports no outcome. */
  readonly after: number;
  readonly omitsState?: true | undefined;
}

export interface CallStatus extends VersionTag {
  readonly version: number;
  /** Absent if the group does not know the id, as after a restore from an earlier backup. */
  readonly outcome?: EventOutcome;
  /** The present state. Absent while the call is open, and if the instance does not exist. */
  readonly snapshot?: PackedState;
}

export function readCall(views: InstanceViews, query: CallQuery): CallStatus {
  if (typeof query.callId !== 'string' || validateAfter(query) === undefined)
    throw new Error('the query for a call needs its id and a version');
  return statusAt(views, views.addressOf(query), query);
}

function statusAt(views: InstanceViews, address: string, query: CallQuery): CallStatus {
  const [{ store }, { after }] = [views, query];
  const instance = store.get(address);
  if (store.revision <= after || findOpenCall(instance, query.callId) !== undefined)
    return { version: after, outcome: { handled: true, isOpen: true } };
  const outcome = store.receipts.get(address, query.callId)?.outcomes[0];
  const status = { version: instance?.version ?? store.revision, ...(outcome && { outcome }) };
  if (instance === undefined || query.omitsState === true) return status;
  return { ...status, snapshot: views.stateOf(instance), ...views.tagOf(instance) };
}

/** Like `readCall`, but waits until the call has closed. Calls `done` at most once. */
export function watchCall(
  views: InstanceViews,
  query: CallQuery,
  done: (status: CallStatus) => void,
): Unsubscribe {
  const current = readCall(views, query);
  if (!isOpen(current.outcome)) {
    done(current);
    return () => {};
  }
  const address = views.addressOf(query);
  const cancel = views.watchers.follow(callsTopicOf(address), query.after, () => {
    const status = statusAt(views, address, query);
    if (isOpen(status.outcome)) return;
    cancel();
    done(status);
  });
  return cancel;
}
