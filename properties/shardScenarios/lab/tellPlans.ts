/** Relays a standalone controller's configurations to all groups, which then move their shards. */
import { slotCodec } from '../../../services/kv/store/slots.js';
import type { LabClient } from '../../../sim/scenarios/lab/labClient.js';
import type { LabTime } from '../../../sim/scenarios/lab/labTime.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import type { LabController } from './labController.js';

/** The poll interval for new configurations, in ms. */
const lookMs = 50;

/** Sends each new configuration to every group. A group that is down receives it on return. */
export function* tellPlans(
  lab: LabTime,
  controller: LabController,
  groups: readonly LabClient[],
): Task {
  for (let known = 0; ; yield lookMs) {
    const configuration = yield* controller.query();
    if (configuration.number === known) continue;
    known = configuration.number;
    const order = slotCodec.order({ order: 'follow', configuration });
    for (const group of groups) lab.spawn(group.ask('command', order));
  }
}
