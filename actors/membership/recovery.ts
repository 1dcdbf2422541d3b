/**
 * Offline recovery from the loss of a majority. A configuration with a single member is appended to
 * one surviving server's log. That server then elects itself, and the others rejoin under new ids.
 * A `recovery` entry before the configuration tells the state machine that entries may be missing.
 *
 * This bypasses Raft's safety guarantees. The operator must know that the other servers are gone.
 */

import { encodeConfiguration, serversOf } from '../../machines/state/configuration.js';
import { proposal } from '../../machines/state/entry.js';
import { singleServerConfiguration } from '../../machines/state/membershipChange.js';
import { type Random, systemRandom } from '../basics/random.js';
import { randomStoreId } from '../bootstrap.js';
import type { LogStore } from '../store/logStore.js';
import type { FolderSurvey } from './inspectDataFolder.js';

/** Returns why the cluster cannot be recovered from this data folder, or undefined if it can. */
export function validateRecovery({ identity, configuration }: FolderSurvey): string | undefined {
  const { serverId, clusterId } = identity;
  const members = serversOf(configuration);
  if (members.includes(serverId)) return undefined;
  if (members.length === 0) return `server ${serverId} was never added to cluster ${clusterId}`;
  const detail = `its members are ${members.join(', ')}`;
  return `server ${serverId} is no member of cluster ${clusterId}, as far as it knows: ${detail}`;
}

/** Whether the server is the only member of its configuration. */
export function isSoleMember({ identity, configuration }: FolderSurvey): boolean {
  return serversOf(configuration).join() === identity.serverId;
}

/**
 * Makes the server that owns `store` the only member of its cluster, and calls `done` once that is
 * durable. Writes nothing if the store has changed since the inspection that produced `survey`.
 */
export function recoverAsSoleMember(
  store: LogStore,
  survey: FolderSurvey,
  done: (error: Error | undefined) => void,
  random: Random = systemRandom(),
): void {
  const { identity, configuration, currentTerm, last, founding } = survey;
  store.open((openError, recovered) => {
    if (openError !== undefined) return done(openError);
    const { index } = recovered.entries.at(-1) ?? recovered.base;
    if (index !== last.index || recovered.currentTerm !== currentTerm) {
      const changedError = new Error(
        'a server has written to the folder meanwhile; inspect it again',
      );
      return store.close(() => done(changedError));
    }
    let failure: Error | undefined = new Error('the disk is full; free some space and try again');
    store.listen({
      persisted: () => {
        failure = undefined;
      },
      failed: (error) => {
        failure = error;
      },
      room: () => {},
    });
    const bytes = encodeConfiguration(
      singleServerConfiguration(configuration, identity.serverId, founding),
    );
    const term = currentTerm + 1;
    const recoveryId = new TextEncoder().encode(randomStoreId(random));
    const entries = [proposal('recovery', recoveryId), proposal('configuration', bytes)].map(
      (entry, offset) => ({ ...entry, index: index + 1 + offset, term, stampMs: last.stampMs }),
    );
    store.membersChanged?.();
    store.append({ number: 1, currentTerm: term, votedFor: undefined, isVote: true, entries });
    store.close(() => done(failure));
  });
}
