/** Clients submit to all servers while these crash, restart and disconnect (rows R20 and R21). */
import { electionMs, type Lab } from './lab/lab.js';
import { assertThat } from './lab/scenarioFailed.js';
import type { Task } from './lab/task.js';
import type { Scenario } from './scenario.js';

/** Every command that a client saw committed is in the final log. */
export const reliableChurn: Scenario = {
  row: 'R20',
  name: 'ReliableChurn',
  servers: 5,
  run: churn,
};

/** Like `reliableChurn`, over an unreliable network. */
export const unreliableChurn: Scenario = {
  row: 'R21',
  name: 'UnreliableChurn',
  servers: 5,
  unreliable: true,
  run: churn,
};

function churn(lab: Lab): void {
  const seenCommitted: number[] = [];
  const load = { isOver: false };
  const clients = [0, 1, 2].map((client) =>
    lab.spawn(submitLoop(lab, client, seenCommitted, load)),
  );
  for (let i = 0; i < 20; i++) {
    if (lab.draw(1_000) < 200) lab.disconnect(lab.draw(5));
    if (lab.draw(1_000) < 500) lab.restart(lab.draw(5));
    if (lab.draw(1_000) < 200) lab.crash(lab.draw(5));
    lab.sleep(700);
  }
  lab.sleep(electionMs);
  lab.setUnreliable(false);
  lab.restart(...lab.numbers);
  load.isOver = true;
  lab.join(clients, electionMs);
  lab.sleep(electionMs);
  const last = lab.agreeOn(lab.draw(2 ** 31), 5, true);
  assertThat(lab.applied.serversAt(last) === 5, 'a server has not applied all commands');
  const final = new Set(lab.applied.commands.slice(0, last));
  const lost = seenCommitted.filter((command) => !final.has(command));
  assertThat(seenCommitted.length > 0, 'no client has seen anything committed');
  assertThat(
    lost.length === 0,
    `${lost.length} of ${seenCommitted.length} committed commands are lost`,
  );
}

/** Submits each command to all servers, and polls the index that the last leader assigned. */
function* submitLoop(
  lab: Lab,
  client: number,
  seenCommitted: number[],
  load: { readonly isOver: boolean },
): Task {
  while (!load.isOver) {
    const command = lab.draw(2 ** 31);
    const started = lab.numbers.map((server) => lab.start(server, command));
    const index = started.findLast((position) => position !== undefined)?.index;
    if (index === undefined) {
      yield 79 + client * 17;
      continue;
    }
    for (const ms of [10, 20, 50, 100, 200]) {
      if (lab.applied.serversAt(index) > 0) {
        if (lab.applied.commandAt(index) === command) seenCommitted.push(command);
        break;
      }
      yield ms;
    }
  }
}
