/** Registers the tests of a contract with a test runner, and runs each with a timeout. */

/**
 * A test runner: `{ describe, it }` from vitest, `node:test` or jest, or your own equivalent. The
 * return values are ignored.
 */
export interface Runner {
  /** Declares a group. Must call `body` once, now or later, to register the group's tests. */
  describe(name: string, body: () => void): unknown;
  /**
   * Registers a test, which fails if `body` rejects. `body` is called once and times out by itself
   * within `timeoutMs` (155,000 ms); a runner with a shorter timeout only gives a less specific
   * error. Tests may run concurrently.
   */
  it(name: string, body: () => Promise<void>, timeoutMs: number): unknown;
}

/** Contract tests by title. Each gets a fresh subject. */
export type Facts<Under> = Readonly<Record<string, (under: Under) => Promise<void>>>;

/** Creates the subject of each test, and disposes of it afterwards. */
interface Subject<Under> {
  readonly make: () => Promise<Under>;
  readonly end: (under: Under) => Promise<void>;
}

/** Timeouts for the test body, the cleanup and the whole test, in ms. */
const [showingMs, endMs, testMs] = [120_000, 30_000, 155_000];

/** Registers the tests, with one `describe` for each group. */
export function registerFacts<Under>(
  runner: Runner,
  subject: Subject<Under>,
  groups: Readonly<Record<string, Facts<Under>>>,
): void {
  for (const [group, facts] of Object.entries(groups))
    runner.describe(group, () => {
      for (const [name, show] of Object.entries(facts))
        runner.it(name, () => showOn(subject, show), testMs);
    });
}

/** Runs a test and always cleans up. Rejects with the first error. */
async function showOn<Under>(
  { make, end }: Subject<Under>,
  show: (under: Under) => Promise<void>,
): Promise<void> {
  let cleanUp = async (): Promise<void> => {};
  const showing = make().then((under) => {
    cleanUp = () => end(under);
    return show(under);
  });
  const [shown] = await Promise.allSettled([inTime(showing, showingMs)]);
  const [ended] = await Promise.allSettled([inTime(cleanUp(), endMs)]);
  for (const part of [shown, ended]) if (part.status === 'rejected') throw part.reason;
}

/** Rejects after `ms`. Without a timeout, some runners would hang or exit silently. */
async function inTime(part: Promise<void>, ms: number): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<never>((_, reject) => {
    const why = `does not hold: the test completes within ${ms} ms`;
    timer = setTimeout(() => reject(new Error(why)), ms);
  });
  try {
    await Promise.race([part, late]);
  } finally {
    clearTimeout(timer);
  }
}
