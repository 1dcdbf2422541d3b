/** How a worker sends commands, and the reports and outcomes of its attempts, to its group. */
import type { Clock } from '../../../../actors/time/clock.js';
import { withBufferPaths } from '../../model/packing/tagPaths.js';
import { toStored } from '../../model/state/commandCodec.js';
import type { SystemCommand } from '../../model/systemCommand.js';
import type { ActivityRun, RunOptions } from './activityRun.js';
import { OutcomeBatcher } from './outcomeBatcher.js';

interface CommandResult {
  readonly version?: number;
  readonly begun?: readonly number[];
  readonly reports?: number;
}

/** Receives undefined if the request has failed. */
type OnResult = (result: CommandResult | undefined) => void;

export interface CommandPort {
  execute(command: object, done: OnResult): void;
}

export function executeAt(port: CommandPort, command: SystemCommand, done: OnResult): void {
  port.execute(withBufferPaths(toStored(command)), done);
}

/** Returns the function `propose` for a worker's runs, which `runOf` finds by activity number. */
export function proposerAt(
  port: CommandPort,
  clock: Clock,
  runOf: (number: number) => ActivityRun | undefined,
): RunOptions['propose'] {
  const propose = (command: SystemCommand, done?: (isApplied: boolean) => void): void =>
    executeAt(port, command, (result) => {
      // The claim shows the same count, but later.
      if (command.kind === 'report') {
        const run = runOf(command.number);
        if (run?.token === command.token) run.confirm(result?.reports ?? 0);
      }
      done?.(result !== undefined);
    });
  const outcomes = new OutcomeBatcher({ clock, propose });
  return (command, done) =>
    command.kind === 'settle' ? outcomes.propose(command, done) : propose(command, done);
}
