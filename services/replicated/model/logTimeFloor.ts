/**
 * The floor that keeps a counter from falling when a cluster is restored from a backup.
 *
 * The backup does not tell which numbers the original has issued since. But the floor counts
 * microseconds, and no counter advances as fast, so the floor of a later time is above all of them.
 * That holds unless the new leader's clock is behind the original's last entry.
 */

/** 1 January 2025. Simulations begin earlier, so their generated events can name small tokens. */
const originMs = 1_735_689_600_000;
/** A clock that is centuries ahead must leave room for counting in safe integers. */
const floorMax = 8e15;

export function floorAt(logTimeMs: number): number {
  return Math.max(0, Math.min(floorMax, 1_000 * (Math.floor(logTimeMs) - originMs)));
}
