/** Leaders fail right after accepting a command (Figure 8; rows R17 and R19). */
import type { Lab } from './lab/lab.js';
import type { Scenario } from './scenario.js';

const iterations = 1_000;

/** Leaders crash repeatedly. Committed entries survive, and all servers agree in the end. */
export const figure8: Scenario = {
  row: 'R17',
  name: 'Figure8',
  servers: 5,
  run(lab) {
    lab.agreeOn(lab.draw(10_000), 1, true);
    for (let i = 0; i < iterations; i++) {
      const leader = submitEverywhere(lab);
      lab.sleep(pauseMs(lab));
      if (leader !== undefined) lab.crash(leader);
      const returning = lab.draw(5);
      if (lab.numbers.filter((server) => lab.isUp(server)).length < 3) lab.restart(returning);
    }
    lab.restart(...lab.numbers);
    lab.agreeOn(lab.draw(10_000), 5, true);
  },
};

/**
 * Leaders are disconnected half of the time, and later responses are reordered too. The network
 * stays unreliable for the final agreement.
 */
export const figure8Unreliable: Scenario = {
  row: 'R19',
  name: 'Figure8Unreliable',
  servers: 5,
  unreliable: true,
  run(lab) {
    lab.agreeOn(lab.draw(10_000), 1, true);
    for (let i = 0; i < iterations; i++) {
      if (i === 200) lab.setReordering(true);
      const leader = submitEverywhere(lab);
      lab.sleep(pauseMs(lab));
      if (leader !== undefined && lab.isConnected(leader) && lab.draw(1_000) < 500)
        lab.disconnect(leader);
      const returning = lab.draw(5);
      const connected = lab.numbers.filter((server) => lab.isConnected(server));
      if (connected.length < 3) lab.connect(returning);
    }
    lab.connect(...lab.numbers);
    lab.agreeOn(lab.draw(10_000), 5, true);
  },
};

/** Submits a command to all servers. Returns the last one that accepted it, if any. */
function submitEverywhere(lab: Lab): number | undefined {
  const command = lab.draw(10_000);
  return lab.numbers.filter((server) => lab.start(server, command) !== undefined).pop();
}

/** Usually a few ms; one time in ten, up to half the labs' election timeout. */
function pauseMs(lab: Lab): number {
  return lab.draw(1_000) < 100 ? lab.draw(500) : lab.draw(13);
}
