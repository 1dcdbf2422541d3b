/**
 * Tells the front end which script a server is running in slices, since when, and how it ends. It
 * only observes the store, so no replicated state depends on it.
 */
import type { ServerActor } from '../../../actors/serverActor.js';
import type { Clock } from '../../../actors/time/clock.js';
import type { RunningScript, ScriptOutcome } from '../../platform/redis/commandPort.js';
import type { ScriptProgress } from '../store/commands/execution.js';
import type { LimitedStore } from '../store/kvStore.js';

export interface ScriptTrackerOptions {
  readonly store: Pick<LimitedStore, 'whenScriptBegins'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly server: () => Pick<ServerActor, 'lastApplied' | 'whenApplied'>;
  readonly ownsSlot: (slot: number) => boolean;
}

/** Returns a function that returns the running script, if there is one. */
export function trackScripts(options: ScriptTrackerOptions): () => RunningScript | undefined {
  const { store, clock, server, ownsSlot } = options;
  let latest: { readonly progress: ScriptProgress; readonly script: RunningScript } | undefined;
  store.whenScriptBegins((progress) => {
    const startedMs = clock.monotonicMs();
    const index = server().lastApplied + 1;
    const script: RunningScript = {
      elapsedMs: () => clock.monotonicMs() - startedMs,
      holdsUp: ownsSlot,
      whenEnded: (done) => void server().whenApplied(index, () => done(outcomeOf(progress))),
    };
    latest = { progress, script };
    // A snapshot or a stop abandons the script, which then never leaves the state `running`.
    server().whenApplied(index, () => {
      if (latest?.script === script) latest = undefined;
    });
  });
  return () => (latest?.progress.state === 'running' ? latest.script : undefined);
}

/** A run in advance proves nothing unless the store has applied it (`preparedKeyspace.ts`). */
function outcomeOf({ state, execution }: ScriptProgress): ScriptOutcome {
  return execution.isApplied && state !== 'running' ? state : 'unknown';
}
