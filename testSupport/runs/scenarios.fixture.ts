/** Records scenarios for tests as the page does: by way of a schedule file. */

import { recordFile } from '../../properties/search/playground/recordFile.js';
import { editTime } from '../../ui/playground/edits.js';
import type { Recording, Scenario } from '../../ui/playground/recording.js';
import { tools } from '../../ui/playground/tools.js';

export function record({ schedule, seed, bug }: Scenario): Recording {
  return recordFile(JSON.stringify({ seed, ...schedule }), bug);
}

export function serversAt({ events }: Recording, ms: number) {
  return events.findLast(({ at }) => at <= ms)!.servers;
}

/**
 * Uses a tool's mode, such as `Cut: One way`, and records the result. Throws if it is refused.
 * A mode for messages gets the entries in flight from server `a` to `b`, or else any message.
 */
export function use(recording: Recording, ms: number, name: string, a = 0, b = 1): Recording {
  return useAll(recording, ms, [[name, a, b]]);
}

/** Like {@link use}, for several clicks while the run is paused. */
export function useAll(
  recording: Recording,
  ms: number,
  clicks: readonly (readonly [name: string, a?: number, b?: number])[],
): Recording {
  let { scenario } = recording;
  const inFlight = recording.messages.filter(({ sentAt, dueAt }) => sentAt <= ms && ms < dueAt);
  const moment = {
    at: editTime(ms),
    servers: serversAt(recording, ms),
    activeFaults: recording.faults.filter(({ at, healedAt }) => at <= ms && ms < healedAt),
  };
  for (const [name, a = 0, b = 1] of clicks) {
    const [toolName, modeName = toolName] = name.split(': ');
    const { modes } = tools.find((it) => it.name === toolName)!;
    const mode = modes.find((it) => it.name === modeName)!;
    const message =
      inFlight.find(({ from, to, kind }) => from === a && to === b && kind === 'entries') ??
      inFlight[0]!;
    const now = { ...moment, scenario };
    const edit = mode.target === 'message' ? mode.apply(now, message) : mode.apply(now, a, b);
    if (typeof edit === 'string') throw new Error(edit);
    scenario = edit;
  }
  return record(scenario);
}
