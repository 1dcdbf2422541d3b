import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { server } from '../../machines/server.js';
import { needs } from '../../testSupport/programs.js';
import { chartOf } from '../chart.js';
import { everything, hostile } from '../testSupport/everything.fixture.js';
import { withActive } from '../withActive.js';
import { withCoverage } from '../withCoverage.js';
import { toDot } from './toDot.js';

const marked = withActive(withCoverage(chartOf(server), {}), ['leader.serving']);

describe('the DOT text of a chart', needs('dot'), () => {
  it.each([chartOf(everything), chartOf(hostile), chartOf(server), marked])(
    'is rendered by Graphviz without warnings ($id)',
    (chart) => {
      const { stdout, stderr, status } = spawnSync('dot', ['-Tsvg'], {
        input: toDot(chart),
        encoding: 'utf8',
      });
      expect(stderr).toBe('');
      expect(status).toBe(0);
      expect(stdout.match(/class="node"/gu)!.length).toBeGreaterThanOrEqual(chart.states.length);
    },
  );

  it('shows HTML entities literally, and keeps line breaks', () => {
    const described = { description: 'one\ntwo &#946; a & b' };
    const machine = createMachine({
      id: 'm',
      initial: 'c&beta;',
      states: { 'c&beta;': described },
    });
    const input = toDot(chartOf(machine));
    const { stdout } = spawnSync('dot', ['-Tsvg'], { input, encoding: 'utf8' });
    expect(stdout).toContain('>c&amp;beta;<');
    expect(stdout).toMatch(/>one<.*>two &amp;#946; a &amp; b</su);
  });
});
