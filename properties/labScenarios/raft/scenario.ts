/** Defines a scenario: a scripted test, ported from the MIT 6.824 labs. */
import type { Lab } from '../lab/lab.js';
import type { LabSettings } from '../lab/labSettings.js';

export interface Scenario extends LabSettings {
  run(lab: Lab): void;
}

/** Creates a scenario from its id (`row`), its name in the labs, its settings and its body. */
export function scenario(
  row: string,
  name: string,
  settings: Omit<LabSettings, 'row' | 'name'>,
  run: Scenario['run'],
): Scenario {
  return { row, name, ...settings, run };
}
