/** Records scenarios for tests as the page does: by way of a schedule file. */
import { editTime } from '../../sim/playground/edits.js';
import type { Recording, Scenario } from '../../sim/playground/recording.js';
import { type Moment, tools } from '../../sim/playground/tools.js';
import { recordFile } from './recordFile.js';

export function record({ schedule, seed, bug }: Scenario): Recording {
  return recordFile(JSON.stringify({ seed, ...schedule }), bug);
}

export function serversAt({ events }: Recording, ms: number) {
  return events.findLast(({ at }) => at <= ms)!.servers;
}

/** Uses a tool's mode, such as `Cut: One way`, and records the result. Throws if it is refused. */
export function use(recording: Recording, ms: number, name: string, a = 0, b = 1): Recording {
  const [toolName, modeName = toolName] = name.split(': ');
  const mode = tools.find((it) => it.name === toolName)!.modes.find((it) => it.name === modeName)!;
  const moment: Moment = {
    scenario: recording.scenario,
    at: editTime(ms),
    servers: serversAt(recording, ms),
    activeFaults: recording.faults.filter(({ at, healedAt }) => at <= ms && ms < healedAt),
  };
  const message = recording.messages.find(({ sentAt, dueAt }) => sentAt <= ms && ms < dueAt)!;
  const edit = mode.target === 'message' ? mode.apply(moment, message) : mode.apply(moment, a, b);
  if (typeof edit === 'string') throw new Error(edit);
  return record(edit);
}
