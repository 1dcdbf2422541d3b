/**
 * The deadlines of the commands in a leader's log. Admission relies on an estimate, which slow
 * commands after cheap ones defeat. A state machine whose leader logs its results can still refuse
 * such a command before it runs (`LogAhead.refusesAsLate`).
 */
import type { Clock } from '../time/clock.js';

/** The time that is reserved for the way to the leader and back, in ms. */
export const transitMs = 100;

interface Server {
  readonly workMs: number;
  readonly overload: { refused: number };
  readonly stateMachine: { isUrgent?(command: Uint8Array): boolean };
}

interface Admission {
  readonly atMs: number;
  readonly workMs: number;
  /** How long after `atMs` the command's work must have ended. */
  readonly allowedMs: number;
  isRefused: boolean | undefined;
  /** How many parts of the command were considered, up to the first that was late. */
  partCount: number;
}

export class AdmittedCommands {
  readonly #server: Server;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #admissions = new Map<Uint8Array, Admission>();

  constructor(server: Server, clock: Pick<Clock, 'monotonicMs'>) {
    this.#server = server;
    this.#clock = clock;
  }

  add(command: Uint8Array, remainingMs: number): void {
    if (remainingMs === Infinity || this.#admissions.has(command)) return;
    // The refusals need time too: they are logged, committed and sent back.
    const reserveMs = Math.max(remainingMs / 10, Math.min(transitMs, remainingMs / 4));
    this.#admissions.set(command, {
      atMs: this.#clock.monotonicMs(),
      workMs: this.#server.workMs,
      allowedMs: remainingMs - reserveMs,
      isRefused: undefined,
      partCount: 0,
    });
  }

  /** Returns whether the command was refused before any part of it ran. */
  delete(command: Uint8Array): boolean {
    const admission = this.#admissions.get(command);
    this.#admissions.delete(command);
    return admission?.isRefused === true && admission.partCount === 1;
  }

  /** Decides whether the rest of a command is refused, if its next part may take `nextMs`. */
  refusesAsLate(command: Uint8Array, nextMs: number): boolean {
    const admission = this.#admissions.get(command);
    if (admission === undefined) return false;
    if (admission.isRefused !== undefined) return admission.isRefused;
    admission.partCount++;
    const elapsedMs = this.#clock.monotonicMs() - admission.atMs;
    if (elapsedMs + nextMs <= admission.allowedMs) return false;
    const workedMs = this.#server.workMs - admission.workMs;
    // A wait for the network or a disk is no overload, and older steps predict nothing.
    if (workedMs <= elapsedMs / 2 || elapsedMs + workedMs <= admission.allowedMs) return false;
    admission.isRefused = this.#server.stateMachine.isUrgent?.(command) !== true;
    if (admission.isRefused) this.#server.overload.refused++;
    return admission.isRefused;
  }
}
