/** Relays a standalone controller's configurations to all groups, which then move their shards. */
import { slotCodec } from '../../../services/kv/store/slots.js';
import type { LabClient } from '../../../sim/scenarios/lab/labClient.js';
import type { LabTime } from '../../../sim/scenarios/lab/labTime.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import type { LabController } from './labController.js';

/** The poll interval for new configurations, in ms. */
const pollMs = 50;

/** Sends each new configuration to every group. A group that is down receives it on return. */
export function* broadcastPlans(
  lab: LabTime,
  controller: LabController,
  groups: readonly LabClient[],
): Task {
  for (let lastNumber = 0; ; yield pollMs) {
    const configuration = yield* controller.query();
    if (configuration.number === lastNumber) continue;
    lastNumber = configuration.number;
    const command = slotCodec.order({ order: 'follow', configuration });
    for (const group of groups) lab.spawn(group.ask('command', command));
  }
}
