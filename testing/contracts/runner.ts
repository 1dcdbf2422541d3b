/** Registers the tests of a contract with a test runner, and runs each with a timeout. */

/** A test runner's `describe` and `it`, such as those of vitest, `node:test` or jest. */
export interface Runner {
  /** Declares a group. Must call `body` once, now or later, to register the group's tests. */
  describe(name: string, body: () => void): unknown;
  /**
   * Registers a test, which fails if `body` rejects. The runner must call `body` once, and may run
   * tests concurrently. `body` times out by itself within `timeoutMs` (155,000 ms). A shorter
   * timeout in the runner also works, but gives a less specific error.
   */
  it(name: string, body: () => Promise<void>, timeoutMs: number): unknown;
}

/** Contract tests by title. Each test gets a fresh instance of the implementation under test. */
export type ContractTests<Subject> = Readonly<Record<string, (subject: Subject) => Promise<void>>>;

/** Creates the instance that each test runs on, and disposes of it afterwards. */
interface SubjectFactory<Subject> {
  readonly make: () => Promise<Subject>;
  readonly end: (subject: Subject) => Promise<void>;
}

const [bodyTimeoutMs, cleanupTimeoutMs, testTimeoutMs] = [120_000, 30_000, 155_000];

/** Registers the tests, with one `describe` for each group. */
export function registerTests<Subject>(
  runner: Runner,
  factory: SubjectFactory<Subject>,
  groups: Readonly<Record<string, ContractTests<Subject>>>,
): void {
  for (const [group, tests] of Object.entries(groups))
    runner.describe(group, () => {
      for (const [name, test] of Object.entries(tests))
        runner.it(name, () => runTest(factory, test), testTimeoutMs);
    });
}

/** Runs a test and always cleans up. Rejects with the first error. */
async function runTest<Subject>(
  { make, end }: SubjectFactory<Subject>,
  test: (subject: Subject) => Promise<void>,
): Promise<void> {
  let cleanUp = async (): Promise<void> => {};
  const runningTest = make().then((subject) => {
    cleanUp = () => end(subject);
    return test(subject);
  });
  const [testResult] = await Promise.allSettled([withTimeout(runningTest, bodyTimeoutMs)]);
  const [cleanupResult] = await Promise.allSettled([withTimeout(cleanUp(), cleanupTimeoutMs)]);
  for (const result of [testResult, cleanupResult])
    if (result.status === 'rejected') throw result.reason;
}

/** Rejects if `promise` takes longer than `ms`, since some test runners hang or exit silently. */
async function withTimeout(promise: Promise<void>, ms: number): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const timeout = new Promise<never>((_, reject) => {
    const message = `does not hold: the test completes within ${ms} ms`;
    timer = setTimeout(() => reject(new Error(message)), ms);
  });
  try {
    await Promise.race([promise, timeout]);
  } finally {
    clearTimeout(timer);
  }
}
