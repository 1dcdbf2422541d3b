/**
 * Protocol test cases: a sentence about a server, and a script that checks it. They are independent
 * of the test runner, so that `removal.all.test.ts` can run them against mutated
 * machines.
 */
import { describe, expect, it } from 'vitest';
import { ServerHarness, type ServerSetup, type StartServer } from './serverHarness.js';

/** A script with its own assertions. It creates its servers with `start`. */
export type ProtocolCase = (start: StartServer) => void;

/** A script that runs a property. `removal.all.test.ts` runs only synchronous scripts. */
export type AsyncCase = (start: StartServer) => Promise<void>;

/** Cases by title. */
export type Cases = Readonly<Record<string, ProtocolCase>>;

/** Starts the unmodified server. */
export const start: StartServer = (setup?: ServerSetup) => new ServerHarness(setup);

/** Registers `cases` as tests, but only if `file` is being run rather than imported. */
export function runCases(
  file: string,
  topic: string,
  cases: Readonly<Record<string, ProtocolCase | AsyncCase>>,
): void {
  if (expect.getState().testPath !== file) return;
  describe(topic, () => {
    for (const [title, play] of Object.entries(cases)) it(title, () => play(start));
  });
}
