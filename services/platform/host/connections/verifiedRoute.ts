/**
 * The route to a remote group of the plan. It stamps each request with the group's identity
 * (`identityStamp.ts`), and reconnects when the plan names other addresses.
 *
 * The plan forgets a group that has left, but only that group knows the outcomes of the requests in
 * flight. Its servers keep running for `removalGraceMs`, so a route in use stays open for as long.
 */

import type { Clock } from '../../../../actors/time/clock.js';
import { backoffMs } from '../../../../actors/time/retry.js';
import { removalGraceMs } from '../../sharding/admin/groupRemoval.js';
import { isStampMismatch, stampFor, withStamp } from '../../sharding/admin/identityStamp.js';
import {
  addressesOf,
  isGroupDrained,
  type ShardConfiguration,
} from '../../sharding/shards/shardConfiguration.js';
import type { GroupConnection } from './remoteGroup.js';

export interface VerifiedRouteOptions {
  readonly group: string;
  readonly clock: Clock;
  readonly stampOpcode: number;
  /** Returns the newest plan known to this process. */
  readonly plan: () => ShardConfiguration;
  /** Opens a connection. Returns undefined if the addresses are unusable. */
  readonly connect: (servers: readonly string[]) => GroupConnection | undefined;
  readonly log: (line: string) => void;
}

/** The kinds of request that do not reach the state machine. */
const unstampedKinds: ReadonlySet<string> = new Set(['members', 'changeMembers', 'openSession']);

export class VerifiedRoute {
  readonly #options: VerifiedRouteOptions;
  #plan: ShardConfiguration | undefined;
  /** When `#plan` was last seen to be the newest plan, in monotonic ms. */
  #planSeenMs = Number.NEGATIVE_INFINITY;
  #stamp: Uint8Array | undefined;
  /** The addresses and the epoch for which the latest connection was opened. */
  #connectedTo:
    | { readonly servers: readonly string[]; readonly epoch?: string | undefined }
    | undefined;
  #isOutdated = false;
  /** When a request last reached the wrong group, in monotonic ms. A plan change clears it. */
  #lastMismatchMs: number | undefined;

  constructor(options: VerifiedRouteOptions) {
    this.#options = options;
  }

  /** Whether the latest connection was opened to addresses that the group no longer uses. */
  get isOutdated(): boolean {
    this.#refresh();
    return this.#isOutdated;
  }

  /** Why no request should be sent now, if there is a reason. */
  get obstacle(): string | undefined {
    this.#refresh();
    if (this.#lastMismatchMs === undefined) return undefined;
    // After a request has reached the wrong group, new requests fail immediately for a while.
    const isRecent =
      this.#options.clock.monotonicMs() < this.#lastMismatchMs + backoffMs('unavailable');
    return isRecent ? this.#mismatchText() : undefined;
  }

  connect(): GroupConnection | undefined {
    const { group, connect } = this.#options;
    const plan = this.#refresh();
    const servers = addressesOf(plan, group);
    this.#connectedTo = { servers, epoch: plan.epoch };
    this.#isOutdated = false;
    const connection = connect(servers);
    if (connection === undefined) return undefined;
    return {
      close: (done) => connection.close(done),
      request: (request, done) => {
        const stamp = this.#stamp;
        if (stamp === undefined || unstampedKinds.has(request.kind))
          return connection.request(request, done);
        connection.request({ ...request, bytes: withStamp(stamp, request.bytes) }, (response) => {
          if (response.type !== 'done' || !isStampMismatch(response.bytes)) return done(response);
          if (stamp === this.#stamp) this.#onMismatch();
          done({ type: 'notDone', reason: this.#mismatchText() });
        });
      },
    };
  }

  #onMismatch(): void {
    if (this.#lastMismatchMs === undefined) this.#options.log(this.#mismatchText());
    this.#lastMismatchMs = this.#options.clock.monotonicMs();
  }

  #mismatchText(): string {
    const { group } = this.#options;
    return `another group answers at the addresses of ${group}; run "raftchart shards check"`;
  }

  #refresh(): ShardConfiguration {
    const { group, stampOpcode, clock } = this.#options;
    const plan = this.#options.plan();
    const nowMs = clock.monotonicMs();
    if (
      plan !== this.#plan &&
      nowMs < this.#planSeenMs + removalGraceMs &&
      isGroupDrained(plan, group)
    )
      return this.#plan!;
    this.#planSeenMs = nowMs;
    if (plan === this.#plan) return plan;
    this.#plan = plan;
    this.#stamp = stampFor(plan, group, stampOpcode);
    this.#lastMismatchMs = undefined;
    const connectedTo = this.#connectedTo;
    const isStillListed = addressesOf(plan, group).some((server) =>
      connectedTo?.servers.includes(server),
    );
    this.#isOutdated = connectedTo?.epoch !== plan.epoch || !isStillListed;
    return plan;
  }
}
