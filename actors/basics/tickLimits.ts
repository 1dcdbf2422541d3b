/**
 * Limits on the work done in one event-loop tick, so that a server that is catching up still
 * handles messages and timers. They affect neither correctness nor measurable speed, so users
 * cannot set them. The simulator uses small values, so that even short simulations split work
 * across ticks.
 */

export interface TickLimits {
  /** Maximum number of committed entries applied per tick. */
  readonly entriesPerTurnMax: number;
  /** Maximum number of snapshot bytes restored per tick. */
  readonly restoredBytesPerTurnMax: number;
}

export const tickLimits: TickLimits = {
  entriesPerTurnMax: 4_096,
  restoredBytesPerTurnMax: 256 * 1_024,
};
