/** Runs a machine's plain function actions on the leader, at most once, after a step is applied. */
import type { Office } from '../../../actors/applying/leaderContext.js';
import type { Delivery, LeaderAction } from '../stepResult.js';
import type { SystemCommand } from './systemCommand.js';

export type ActionErrorListener = (error: unknown, address: string) => void;

export function runLeaderActions(
  leaderContext: Office<SystemCommand>,
  address: string,
  actions: readonly LeaderAction[],
  onError: ActionErrorListener,
): void {
  const send = (delivery: Delivery) => leaderContext.propose({ duty: 'relay', address, delivery });
  leaderContext.clock.defer(() => {
    for (const action of actions) {
      new Promise((resolve) => resolve(action(send))).catch((error) => onError(error, address));
    }
  });
}
