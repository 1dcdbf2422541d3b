/** Applies an operator's repair of one instance, as a log entry. */
import { withoutBackoff } from '../activities/activityClaims.js';
import type { RepairCommand } from '../activities/systemCommand.js';
import { pauseInstance, resumeInstance } from '../admin/pausing.js';
import {
  matchesFilter,
  missingReason,
  obstacleOf,
  type RepairReply,
  summaryOf,
} from '../listing/instanceSummary.js';
import { contextOf, matchesContext } from '../state/fieldIndex.js';
import { addressOf, type Instance } from '../state/instance.js';
import { resolveAddress } from '../state/instanceCommand.js';
import type { InstanceSteps } from './instanceSteps.js';

export function applyRepair(
  steps: InstanceSteps,
  command: RepairCommand,
  index: number,
): RepairReply {
  const { operation } = command;
  const { machine, key } = resolveAddress(command, steps.catalog(command.release ?? 1).machines);
  const address = addressOf(machine.name, key);
  steps.upgrader.adapt(address);
  // The filter must see the state that the event will find.
  if (operation === 'send' && steps.store.get(address)?.pause === undefined)
    steps.fireInstanceTimers(address, steps.logTimeMs);
  const instance = steps.store.get(address);
  const reason = skipReasonOf(command, instance, steps.store.logsResults);
  const reply: RepairReply =
    reason === undefined ? repair(steps, command, instance, index) : { outcome: 'skipped', reason };
  const after = steps.store.get(address);
  return after === undefined ? reply : { ...reply, value: summaryOf(after).value };
}

/** Below feature level 6, some servers may not know the filter on the context. */
function skipReasonOf(
  { operation, where }: RepairCommand,
  instance: Instance | undefined,
  checksContext: boolean,
) {
  if (instance === undefined)
    return operation === 'send' && where === undefined ? undefined : missingReason;
  const summary = summaryOf(instance);
  const context = checksContext ? where?.context : undefined;
  const isMatch =
    matchesFilter(summary, where ?? {}) &&
    (!context || matchesContext(contextOf(instance), context));
  return isMatch ? obstacleOf(operation, summary) : 'it has stopped matching the filter';
}

/** Only `send` may lack its instance. */
function repair(
  steps: InstanceSteps,
  command: RepairCommand,
  instance: Instance | undefined,
  index: number,
): RepairReply {
  const { operation } = command;
  if (operation === 'send' || instance === undefined) return send(steps, command, index);
  const { store, history, logTimeMs } = steps;
  if (operation === 'forget') steps.forget(instance);
  else if (operation === 'retry' && instance.failure !== undefined) steps.retry(instance, index);
  else {
    history?.record(instance.address, operation);
    if (operation === 'retry') store.change(withoutBackoff(instance, store.lastNumber));
    else if (operation === 'pause') pauseInstance(store, instance, { atMs: logTimeMs, inbox: [] });
    else {
      const remaining = resumeInstance(store, instance, (message) => steps.deliverHeld(message));
      if (remaining > 0) return { outcome: 'done', remaining };
    }
  }
  return { outcome: 'done' };
}

function send(steps: InstanceSteps, command: RepairCommand, index: number): RepairReply {
  const { kind: _, operation: _operation, where: _where, event = null, ...target } = command;
  const sendCommand = { ...target, kind: 'send', events: [event] } as const;
  const { outcomes, duplicate } = steps.sendAll(sendCommand, index, steps.logTimeMs);
  if (duplicate) return { outcome: 'skipped', reason: 'it has seen this id before' };
  const outcome = outcomes[0]!;
  if ('error' in outcome) return { outcome: 'rejected', reason: outcome.error };
  return { outcome: 'done', ...(!outcome.handled && { reason: 'no transition took the event' }) };
}
