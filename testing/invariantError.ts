/** The error that a test cluster throws when its servers violate a Raft invariant. */
import type { Violation } from '../sim/law.js';

export class LawBrokenInTest extends Error {
  readonly violation: Violation;

  constructor(violation: Violation) {
    const { law, sentence, at, server, detail } = violation;
    super(`${law}: ${sentence}\nBroken at ${at} ms by ${server}: ${detail}`);
    this.name = 'LawBrokenInTest';
    this.violation = violation;
  }
}
