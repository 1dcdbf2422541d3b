/** Assertions for scenarios. */

/** A failed assertion of a scenario. `playScenario` turns it into a result. */
export class ScenarioFailed extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'ScenarioFailed';
  }
}

export function assertThat(
  condition: boolean,
  message: string | (() => string),
): asserts condition {
  if (!condition) throw new ScenarioFailed(typeof message === 'string' ? message : message());
}
