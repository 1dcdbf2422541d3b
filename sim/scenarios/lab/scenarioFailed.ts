/** Assertions for scenarios. */

/** A failed assertion of a scenario. `playScenario` turns it into a result. */
export class ScenarioFailed extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'ScenarioFailed';
  }
}

/** Throws {@link ScenarioFailed} with `message` unless `condition` is true. */
export function assertThat(holds: boolean, what: string | (() => string)): asserts holds {
  if (!holds) throw new ScenarioFailed(typeof what === 'string' ? what : what());
}
