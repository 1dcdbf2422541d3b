/** Assertions for scenarios. */

/** A failed assertion of a scenario. `playScenario` turns it into a result. */
export class ScenarioFailed extends Error {
  override readonly name = 'ScenarioFailed';
}

export function assertThat(holds: boolean, message: string | (() => string)): asserts holds {
  if (!holds) throw new ScenarioFailed(typeof message === 'string' ? message : message());
}
