/** The shape of a case of the hostile benchmark. */
import type { ClusterLayout } from '../harness/clusterLayout.js';
import type { CappedCluster } from './cappedCluster.js';

export interface HostileCase {
  readonly family: string;
  readonly name: string;
  /** The number of elections that the manual allows for this case (default 0). */
  readonly electionsMax?: number;
  createCluster(folder: string, layout: ClusterLayout): CappedCluster;
  /**
   * Prepares the data, calls `startMeasuring`, and sends the hostile requests. Returns their
   * outcome in a few words. Rejects if the cluster does not serve an ordinary request afterwards.
   */
  run(cluster: CappedCluster, startMeasuring: () => Promise<void>): Promise<string>;
}

/** Returns the start of an error's message, or else `done`. */
export function outcomeOf(request: Promise<unknown>): Promise<string> {
  return request.then(
    () => 'done',
    (error: Error) => error.message.slice(0, 48),
  );
}
