/** Passes what happens in an entry to the leader's tasks, the workers and the diagnostics. */
import type { EntryObserver } from '../log/applying/entryContext.js';
import { traceStep } from '../log/applying/stepSpans.js';
import { UnhandledActivityError } from '../model/rejection.js';
import { type Instance } from '../model/state/instance.js';
import { describeFailure } from '../step/failure.js';

import type { SharedState } from './sharedState.js';

export function createObserver(state: SharedState): EntryObserver {
  return {
    onFailure: (instance, error) => reportFailure(state, instance, error),
    onRejection: (address, event, error) =>
      state.leaderTasks && state.diagnostics.reportRejection(address, event, error),
    onTracedStep: (step) =>
      state.leaderTasks &&
      traceStep(step, state.leaderTasks.leaderContext.clock, state.options.codeVersions.all()),
    onSideEffects: (draft) => state.leaderTasks?.runSideEffects(draft),
    onUndelivered: (sender, error) => state.leaderTasks?.reportUndelivered(sender, error),
    onDeadLetter: (receiver, event, error) =>
      state.leaderTasks && state.diagnostics.reportDeadLetter(receiver, event, error),
    onDropped: (receiver, event, reason, count) =>
      state.leaderTasks && state.diagnostics.reportDropped(receiver, event, reason, count),
    onNotCreated: (address, reason) =>
      state.leaderTasks &&
      state.diagnostics.reportNotCreated(address, reason, state.context.versionCode()),
    onClaim: (pending) => state.leaderTasks?.runner.start(pending),
    onOutcome: (outcome) => state.leaderTasks?.runner.onOutcome(outcome),
    onHeartbeat: (heartbeat) => {
      state.workerFeed.onHeartbeat(heartbeat, state.context.logTimeMs);
      state.leaderTasks?.onHeartbeat(heartbeat);
    },
    onLinkWait: (wait) => state.memoryGuard.onLinkWait(wait),
    onFeedProgress: (report) => state.leaderTasks?.feedRetention.onProgress(report),
    onDigest: (check, { term, at }) => {
      const mode = state.isReplaying ? 'replayed' : 'live';
      const isIgnored = at < state.options.rewriteHistoryBeforeMs;
      state.digests.onDigest(check, term, isIgnored ? 'ignored' : mode);
    },
  };
}

function reportFailure(state: SharedState, instance: Instance, error: Error): void {
  const failed = describeFailure(instance, state.options.codeVersions.newest);
  // The stack of an activity's error is known only to the leader that ran the attempt.
  const isWrapper = error instanceof UnhandledActivityError;
  if (!isWrapper) state.diagnostics.keepStack(instance.address, failed.error, error);
  if (state.isReplaying) return;
  state.onFailure({ ...failed, ...state.diagnostics.stackField(instance.address, failed.error) });
}
