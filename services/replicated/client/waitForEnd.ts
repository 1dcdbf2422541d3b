/** Waits for the end of an instance over a connection, through outages. See `resultCall.ts`. */
import type { RaftError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../actors/time/retry.js';
import type {
  InstanceChanges,
  InstanceQuery,
  InstanceView,
} from '../model/state/instanceCommand.js';
import type { ActorConnection } from './followChanges.js';
import { isEnd } from './resultCall.js';
import { isOutage } from './sendRequest.js';

interface EndWait {
  readonly connection: ActorConnection;
  readonly query: InstanceQuery;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Reads the instance linearizably. */
  readonly read: () => Promise<InstanceView | undefined>;
}

/**
 * How many waits of one connection read at a time. A client refuses requests beyond 4,096, so
 * without this bound the waits would have to poll, and would leave no room for other calls.
 */
const readsAtOnce = 1_024;

/** Runs reads in order of arrival, up to {@link readsAtOnce} at a time. */
class ReadQueue {
  readonly #waiting = new Set<() => void>();
  #runningCount = 0;

  async run<T>(read: () => Promise<T>): Promise<T> {
    if (this.#runningCount < readsAtOnce) this.#runningCount++;
    else await new Promise<void>((resolve) => void this.#waiting.add(resolve));
    try {
      return await read();
    } finally {
      // The next read takes over this one's place.
      const [next] = this.#waiting;
      if (next === undefined) this.#runningCount--;
      else {
        this.#waiting.delete(next);
        next();
      }
    }
  }
}

const readQueues = new WeakMap<ActorConnection, ReadQueue>();

function readQueueOf(connection: ActorConnection): ReadQueue {
  if (!readQueues.has(connection)) readQueues.set(connection, new ReadQueue());
  return readQueues.get(connection)!;
}

/** Resolves with the final or failed instance, or with undefined if it does not exist. */
export async function waitForEnd(
  wait: EndWait,
  startRevision: number | undefined,
): Promise<InstanceView | undefined> {
  const { clock, signal } = wait;
  for (let after = startRevision, retryCount = 0; ; after = undefined) {
    try {
      if (after === undefined) {
        const view = await readQueueOf(wait.connection).run(wait.read);
        if (isEnd(view?.snapshot)) return view;
        after = view!.version;
      }
      const end = await watchUntilEnd(wait, after);
      // Such a state is only a preview. The next read stores the migration.
      if (!end?.awaitsMigration) return end;
    } catch (error) {
      // A watch can fail because its server lags, so the next read decides whether the error lasts.
      const hasWatchFailed = after !== undefined && fieldsOf(error).code !== 'RAFT_STOPPED';
      if (!hasWatchFailed && !isOutage(error)) throw error;
    }
    await sleep(clock, backoffMs('watch', retryCount++), signal);
    signal.throwIfAborted();
  }
}

async function watchUntilEnd(
  { connection, query, signal }: EndWait,
  from: number,
): Promise<InstanceView | undefined> {
  // `createCluster` leaves a server that is cut off only when a watch is renewed.
  const keepOpen = !('servers' in connection);
  for (let after = from; ;) {
    signal.throwIfAborted();
    const request: InstanceQuery = { ...query, watch: true, after, untilEnd: true };
    const response = (await connection.watch(request as never, {
      signal,
      keepOpen,
    })) as InstanceChanges;
    const changes = 'changes' in response ? response.changes : [response];
    const end = changes.find(({ snapshot }) => isEnd(snapshot));
    if (end !== undefined)
      return end.snapshot && { ...response, version: end.version, snapshot: end.snapshot };
    after = response.version;
  }
}

/** A custom connection may throw anything. */
function fieldsOf(error: unknown): Partial<RaftError> {
  return Object(error) as Partial<RaftError>;
}
