/** Checks that a store belongs to the server that opens it. */
import type { ServerId } from '../machines/entry.js';
import { RaftError } from './raftError.js';
import type { Recovered } from './store/logStore.js';

/** Returns an error unless the store was initialized for server `id` of `clusterId`. */
export function validateIdentity(
  { identity }: Recovered,
  clusterId: string,
  id: ServerId,
): RaftError | undefined {
  if (identity === undefined) {
    const message = `server ${id} was never bootstrapped: call bootstrapServer or joinServer first`;
    return new RaftError('RAFT_NOT_FOUNDED', 'notDone', message);
  }
  const wrongClusterError = (message: string) =>
    new RaftError('RAFT_WRONG_CLUSTER', 'notDone', message);
  if (identity.clusterId !== clusterId) {
    return wrongClusterError(
      `the store of server ${id} belongs to cluster ${identity.clusterId}, not to ${clusterId}`,
    );
  }
  if (identity.serverId === id) return undefined;
  return wrongClusterError(`the store belongs to server ${identity.serverId}, not to ${id}`);
}
