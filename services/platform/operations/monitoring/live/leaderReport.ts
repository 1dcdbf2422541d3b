/** Fetches the leader's view of the followers, because a follower hears only from the leader. */
import { decodeReport, withFollowersPayload } from '../../../../../actors/membersFormat.js';
import type { Status } from '../../../../../actors/observing/status.js';
import type { ServerActor } from '../../../../../actors/serverActor.js';
import type {
  ForwardAnswer,
  ForwardRequest,
  ForwardStream,
} from '../../../../../actors/transport/transport.js';

/** Older reports are not shown. This is also the timeout for requesting a report. */
const reportAgeMsMax = 2_000;

/** Builds a `members` request that gets an immediate response. */
export function membersRequest(bytes: Uint8Array): ForwardRequest {
  return { kind: 'members', sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
}

const request = membersRequest(withFollowersPayload);

export class LeaderReport {
  readonly #actor: ServerActor;
  #stream: ForwardStream | undefined;
  /** The term of the leader to which `#stream` is connected. */
  #term = 0;
  #requestedMs: number | undefined;
  #latest: { readonly followers: Status['followers']; readonly atMs: number } | undefined;

  constructor(actor: ServerActor) {
    this.#actor = actor;
  }

  /** Returns the current leader's latest report, if there is one, and requests a new report. */
  poll(): Status['followers'] | undefined {
    const { id, term, leaderId, isStopped, dependencies } = this.#actor;
    const nowMs = dependencies.clock.monotonicMs();
    const isFollower = leaderId !== undefined && leaderId !== id && !isStopped;
    const isOverdue = nowMs - (this.#requestedMs ?? nowMs) > reportAgeMsMax;
    if (!isFollower || term !== this.#term || isOverdue) this.close();
    if (!isFollower) return undefined;
    if (this.#requestedMs === undefined) {
      const stream = this.#stream ?? dependencies.transport.forward(leaderId, term);
      [this.#stream, this.#term, this.#requestedMs] = [stream, term, nowMs];
      stream.request(request, (response) => stream === this.#stream && this.#receive(response));
    }
    const latest = this.#latest;
    return latest && nowMs - latest.atMs <= reportAgeMsMax ? latest.followers : undefined;
  }

  close(): void {
    const stream = this.#stream;
    [this.#stream, this.#requestedMs, this.#latest] = [undefined, undefined, undefined];
    stream?.close();
  }

  #receive(response: ForwardAnswer): void {
    if (response.type !== 'done') return this.close();
    try {
      const { followers } = decodeReport(response.bytes);
      this.#latest = followers && { followers, atMs: this.#actor.dependencies.clock.monotonicMs() };
      this.#requestedMs = undefined;
    } catch {
      this.close();
    }
  }
}
