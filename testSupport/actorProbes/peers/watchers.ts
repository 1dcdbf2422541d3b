/** Remote watchers that poll the peers' changes rarely, and so resume after moves and restarts. */
import { PatchReader } from '../../../services/replicated/reads/changes/statePatches.js';
import type { GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { PeerObserver } from './peerObserver.js';

/** Each peer has one watcher for each of these intervals, in log entries of the whole cluster. */
const pollIntervals = [7, 29, 113];

/** What a watcher knows of its peer. */
interface View {
  readonly version: number;
  readonly group: string;
  readonly reader: PatchReader;
  /** The peer's context as JSON, or undefined if the peer does not exist. */
  readonly context: string | undefined;
}

export function watchLaw(observer: PeerObserver): GroupsLaw {
  const sometimes = { 'a watcher resumed in another group': 0, 'a watcher skipped changes': 0 };
  const views = new Map<string, View>();
  let entryCount = 0;

  const poll = (key: string, group: string, watcher: string): string | undefined => {
    const view = views.get(watcher);
    const reader = view?.reader ?? new PatchReader();
    const envelope = reader.envelope();
    const { base } = envelope.wrap({}) as { readonly base: string };
    const sent = observer.changesOf(key, view?.version, base);
    const response = envelope.unwrap(sent) as typeof sent;
    const updates = 'compacted' in response ? [response] : response.changes;
    const last = updates.at(-1);
    const context = last === undefined ? view?.context : JSON.stringify(last.snapshot?.context);
    views.set(watcher, { version: response.version, group, context, reader });
    if (view === undefined) return undefined;
    if ('compacted' in response) sometimes['a watcher skipped changes']++;
    else if (view.group !== group) sometimes['a watcher resumed in another group']++;
    const versions = [view.version, ...updates.map(({ version }) => version)];
    if (versions.some((version, n) => n > 0 && version <= versions[n - 1]!))
      return `a watcher of ${key} received the versions ${versions.join()}`;
    const current = JSON.stringify(observer.peers.get(key)?.context);
    if (context === current) return undefined;
    // A response can end at its size limit.
    if (last !== undefined && !('compacted' in response)) return poll(key, group, watcher);
    return `a watcher of ${key} sees ${context} for ${current}`;
  };

  return {
    name: 'Watchers Stay Current',
    sentence: 'A watcher that resumes gets the changes that it has missed, or the current state.',
    watch: () => ({
      sometimes,
      appliedIn({ group }) {
        if (observer.servedKeys.length === 0) return undefined;
        entryCount++;
        return pollIntervals
          .filter((interval) => entryCount % interval === 0)
          .flatMap((interval) =>
            observer.servedKeys.map((key) => poll(key, group, `${key} ${interval}`)),
          )
          .find((problem) => problem !== undefined);
      },
    }),
  };
}
