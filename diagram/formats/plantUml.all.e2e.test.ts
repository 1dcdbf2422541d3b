import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { clientMachine } from '../../machines/client/client.js';
import { server } from '../../machines/server.js';
import { needs } from '../../testSupport/programs.js';
import { chartOf } from '../chart.js';
import { everything, hostile } from '../testSupport/everything.fixture.js';
import { withActive } from '../withActive.js';
import { withCoverage } from '../withCoverage.js';
import { toPlantUml } from './toPlantUml.js';

describe('the PlantUML text of a chart', needs('plantuml'), () => {
  it('is accepted by PlantUML', () => {
    const marked = withActive(withCoverage(chartOf(server), {}), ['leader.serving']);
    const charts = [
      chartOf(everything),
      chartOf(hostile),
      chartOf(server),
      chartOf(clientMachine),
      marked,
    ];
    const input = charts.map(toPlantUml).join('\n');
    const { stdout } = spawnSync('plantuml', ['-syntax'], { input, encoding: 'utf8' });
    expect(stdout).not.toContain('ERROR');
    expect(stdout.match(/^STATE$/gmu)).toHaveLength(charts.length);
  });
});
