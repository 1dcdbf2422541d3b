/** Connects the upgrader to the bookkeeping: stores, fails and restores what it has adapted. */

import { parseState } from '../../model/packing/packedState.js';
import type { Instance } from '../../model/state/instance.js';
import { markFailed, noActor, restoreFailed } from '../../step/failure.js';
import { StepTimeout, upgradeEvent } from '../../step/stepRunner.js';
import type { InstanceSteps, StepsParts } from './instanceSteps.js';
import type { UpgraderHost } from './upgrader.js';

export function upgraderHostOf(parts: StepsParts, steps: InstanceSteps): UpgraderHost {
  const { context, outgoing, inbox, writer } = parts;
  return {
    codeVersions: context.codeVersions,
    position: context.sweep,
    nowMs: () => context.nowMs(),
    getStore: () => context.store,
    getRoom: () => context.getRoom(),
    // Use seed 0, so that an upgrade migrates a state exactly as a read of that state does.
    draftOptions: () => context.code.draftOptions(0, context.store.lastNumber),
    store: (draft) => {
      inbox.beforeMigration(context.store.get(draft.address)!);
      outgoing.withOutboxLimit(Number.POSITIVE_INFINITY, () => writer.store(draft));
      writer.record(draft.address, 'upgrade');
    },
    forget: (instance) => writer.forget(instance, 'expired'),
    runCheck: (versionCode, instance, compute) => context.runCheck(versionCode, instance, compute),
    runStep: (step, compute) => steps.run(step, compute),
    restore: (instance) => restoreRefused(parts, instance),
    fail: (instance, error) => refuse(parts, instance, error),
  };
}

function refuse({ context, writer }: StepsParts, instance: Instance, error: Error): void {
  const { machinesVersion: refusedBy, charts } = context.store;
  const delivery = { event: upgradeEvent, to: noActor };
  const failed = markFailed(instance, { delivery, error, activity: undefined });
  const hasTimedOut = error.cause instanceof StepTimeout || undefined;
  const refusal = { refusedBy, hasTimedOut, refusedByCharts: charts?.deployId };
  const failure = { ...(instance.failure ?? failed.failure!), ...refusal };
  const stored = writer.update({ ...failed, failure });
  context.observer?.onFailure(stored, error);
  writer.record(instance.address, 'upgrade', { error });
  writer.notifyRejection(instance.address, upgradeEvent, error);
}

function restoreRefused({ context, writer, outgoing, inbox }: StepsParts, failed: Instance): void {
  const { instance, lastNumber } = restoreFailed(failed, context.store.lastNumber);
  const isFinished = instance.timers.some(({ event }) => event === undefined);
  const text = isFinished
    ? JSON.stringify({ ...parseState(instance.text), status: 'done' })
    : instance.text;
  const { address, version: revision } = context.store.change({ ...instance, text, lastNumber });
  writer.record(address, 'upgrade');
  writer.notify({ address, version: revision, text, emitted: [] });
  inbox.catchUpLater(address);
  if (isFinished) outgoing.reportEnd(context.store.get(address)!);
}
