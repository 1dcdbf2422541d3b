/**
 * Makes the calls of the Redis front end fail in every way that `CommandPort` allows. The router
 * hides most faults of the cluster by retrying, so the front end would otherwise rarely see one.
 */

import type { CommandPort, OnOutcome } from '../../../../services/platform/redis/commandPort.js';
import type { SiteProcess } from '../../../../sim/groups/groupPlacement.js';
import type { Timeline } from '../../../../sim/timeline.js';

/**
 * The percentage of calls that fail. Ordinary commands fail less often, because they are frequent,
 * and each unknown outcome makes the history harder to check.
 */
const failurePercents = { ordinary: 3, rare: 30 };

const reason = 'the simulator failed the call';

/** Patches a process's port in place. Calls fail only while `isActive` returns true. */
export function injectPortFaults(
  port: CommandPort,
  { clock, random, number }: SiteProcess,
  timeline: Timeline,
  isActive: () => boolean,
): void {
  const call = (percent: number, send: (done: OnOutcome) => void, done: OnOutcome): void => {
    const drawn = isActive() ? random.integer(200, 'process') / 2 : 100;
    const fail = (type: 'notDone' | 'unknown'): void => {
      timeline.record('portFault', { process: number, outcome: type });
      done({ type, reason });
    };
    if (drawn >= percent) send(done);
    else if (drawn < percent / 2) clock.defer(() => fail('notDone'));
    else send((outcome) => (outcome.type === 'done' ? fail('unknown') : done(outcome)));
  };
  const { ordinary, rare } = failurePercents;
  const [execute, query] = [port.execute.bind(port), port.query.bind(port)];
  port.execute = (bytes, done, connection) =>
    call(ordinary, (next) => execute(bytes, next, connection), done);
  port.query = (bytes, done, whenWritable) =>
    call(ordinary, (next) => query(bytes, next, whenWritable), done);
  const executeOnce = port.executeOnce?.bind(port);
  if (executeOnce !== undefined)
    port.executeOnce = (bytes, done) => call(rare, (next) => executeOnce(bytes, next), done);
  const { groupLogs } = port;
  if (groupLogs === undefined) return;
  for (const name of ['execute', 'watch'] as const) {
    const send = groupLogs[name].bind(groupLogs);
    groupLogs[name] = (group, bytes, done) => call(rare, (next) => send(group, bytes, next), done);
  }
}
