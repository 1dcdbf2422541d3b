/** What every server does for workers: it notes their heartbeats, and serves their claims. */
import type { Cancel } from '../../../../actors/time/clock.js';
import { findPendingActivity } from '../../log/applying/activityClaims.js';
import { type AbortCode, abortCodeOf } from '../../model/abortReason.js';
import type { Activity } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import {
  type ClaimChanges,
  type ClaimsQuery,
  type Heartbeat,
  workerLimits,
} from '../../model/workerProtocol.js';

export interface KnownWorker {
  readonly heartbeat: Heartbeat;
  /** The log time of that heartbeat, in ms. */
  readonly atMs: number;
}

interface Watch {
  readonly query: ClaimsQuery;
  readonly respond: (changes: ClaimChanges) => void;
  /** The store in which the watch has found no difference. Undefined while this server lags. */
  checkedIn: InstanceStore | undefined;
}

/** A response takes no further claim once it has this many characters. */
const responseLengthMax = 1024 * 1024;
/** A server remembers the codes of at least this many ended claims. */
const codesMin = 2 * workerLimits.concurrencyMax;

export class WorkerFeed {
  /** The latest heartbeat of each worker, oldest first. Snapshots omit them. */
  readonly workers = new Map<string, KnownWorker>();
  readonly #getStore: () => InstanceStore;
  readonly #watches = new Set<Watch>();
  /** Why claims have ended, by number and token, in two generations. */
  #codes = new Map<string, AbortCode>();
  #olderCodes = new Map<string, AbortCode>();

  constructor(getStore: () => InstanceStore) {
    this.#getStore = getStore;
  }

  onHeartbeat(heartbeat: Heartbeat, atMs: number): void {
    const { workers } = this;
    workers.delete(heartbeat.worker);
    workers.set(heartbeat.worker, { heartbeat, atMs });
    if (workers.size > workerLimits.workersMax) workers.delete(workers.keys().next().value!);
  }

  read({ claimsOf, after, known }: ClaimsQuery): ClaimChanges {
    const store = this.#getStore();
    const { revision, machinesVersion } = store;
    // This comes first, so that a malformed query throws at once, and never during an entry.
    const knownClaims = new Map(
      known.map(([number, token, reports]) => [
        number,
        { token, reports, key: `${number} ${token}` },
      ]),
    );
    if (revision < after)
      return { version: after, release: machinesVersion, changed: [], ended: [] };
    const held = store.activities.byWorker.get(claimsOf) ?? new Set();
    const changed: ClaimChanges['changed'][number][] = [];
    let length = 0;
    for (const number of held) {
      const { instance, activity } = findPendingActivity(store, number)!;
      const [{ token, reports = 0 }, before] = [activity.claim!, knownClaims.get(number)];
      if (before?.token === token && before.reports === reports) continue;
      const sent = before?.token === token ? withoutPayloads(activity) : withOwnInput(activity);
      changed.push({ address: instance.address, activity: sent });
      length += JSON.stringify(sent).length;
      if (length >= responseLengthMax) break;
    }
    const ended = [...knownClaims.keys()].filter((number) => !held.has(number));
    const codes: Record<number, AbortCode> = {};
    for (const number of [...ended, ...changed.map(({ activity }) => activity.number)]) {
      const key = knownClaims.get(number)?.key ?? '';
      const code = this.#codes.get(key) ?? this.#olderCodes.get(key);
      if (code !== undefined) codes[number] = code;
    }
    return {
      version: revision,
      release: machinesVersion,
      rules: store.semanticsLevel,
      changed,
      ended,
      codes,
    };
  }

  /** Like `read`, but waits for a difference. Calls `respond` at most once. */
  watch(query: ClaimsQuery, respond: Watch['respond']): Cancel {
    const watch: Watch = { query, respond, checkedIn: undefined };
    this.#check(watch);
    return () => void this.#watches.delete(watch);
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    const store = this.#getStore();
    const { changedWorkers, formerlyHeld } = store.activities;
    if (formerlyHeld.size > 0) this.#recordCodes(store);
    for (const watch of this.#watches)
      if (watch.checkedIn !== store || changedWorkers.has(watch.query.claimsOf)) this.#check(watch);
    if (changedWorkers.size > 0) changedWorkers.clear();
  }

  /** A worker may ask much later, when the state no longer tells why its claim has ended. */
  #recordCodes(store: InstanceStore): void {
    if (this.#codes.size >= codesMin) [this.#olderCodes, this.#codes] = [this.#codes, new Map()];
    for (const [activity, address] of store.activities.formerlyHeld) {
      const code = abortCodeOf(store, address, activity);
      this.#codes.set(`${activity.number} ${activity.claim!.token}`, code);
    }
    store.activities.formerlyHeld.clear();
  }

  #check(watch: Watch): void {
    const [store, changes] = [this.#getStore(), this.read(watch.query)];
    watch.checkedIn = store.revision < watch.query.after ? undefined : store;
    if (changes.changed.length + changes.ended.length === 0) return void this.#watches.add(watch);
    this.#watches.delete(watch);
    watch.respond(changes);
  }
}

/** After a migration, an attempt goes on with the input of its own version. */
function withOwnInput(activity: Activity): Activity {
  const { input } = activity.claim!;
  return input === undefined ? activity : { ...activity, input };
}

/** A running attempt needs only the count of its reports. */
function withoutPayloads({ id, source, number, claim }: Activity): Activity {
  const { input: _, ...rest } = claim!;
  return { id, source, number, claim: rest };
}
