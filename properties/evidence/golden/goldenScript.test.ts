/** Tests of parsing, printing and running golden scripts. */
import { describe, expect, it } from 'vitest';
import { runScript } from './goldenCommands.js';
import { intactMachines, machinesWithout } from './goldenRemoval.js';
import { parseScript, printScript } from './goldenScript.js';

const removes = 'candidate RequestVoteResponse line 3 (isGranted countVote)';
const head = `Votes make a leader (§5.2).\nremoves: ${removes}\n`;
const runCommands = (commands: string) => runScript(parseScript(head + commands), intactMachines);

describe('A golden script', () => {
  it('keeps its sentence, comments and blank lines when its traces are regenerated', () => {
    const text = `${head}\n> cluster 3\nS9: something else\n\n# Time passes.\n> wait 1 ms\n`;
    const script = parseScript(text);
    const intact = runScript(script, intactMachines);
    const printed = printScript(script, intact, { traces: [['S1: follower']] });
    expect(printed).toBe(
      `${head}without: "cluster 3" gives "S1: follower"\n\n` +
        '> cluster 3\n\n# Time passes.\n> wait 1 ms\n',
    );
    expect(printScript(parseScript(printed), intact, { traces: [['S1: follower']] })).toBe(printed);
  });

  it('reports the first difference: a changed line, a missing line, or a failure', () => {
    const script = parseScript(`${head}> timeout S1\n> persist S1\n`);
    const intact = { traces: [['a', 'b'], ['c']] };
    const withoutLine = (mutated: Parameters<typeof printScript>[2]) =>
      printScript(script, intact, mutated).split('\n')[2];
    expect(withoutLine({ traces: [['a', 'x'], ['c']] })).toBe('without: "timeout S1" gives "x"');
    expect(withoutLine({ traces: [['a'], ['c']] })).toBe(
      'without: "timeout S1" gives nothing more',
    );
    expect(withoutLine({ traces: [['a', 'b'], []] })).toBe('without: "persist S1" gives nothing');
    expect(withoutLine({ traces: [['a', 'b']], failure: 'no' })).toBe(
      'without: "persist S1" fails: no',
    );
    expect(withoutLine(intact)).toBe('without: it makes no difference');
  });

  it('is rejected without commands, a cited sentence, or a removes line', () => {
    expect(() => parseScript(head)).toThrow('a script has commands');
    expect(() => parseScript('A leader (§5.2).\n> cluster 3\n')).toThrow('removes: ');
    expect(() => parseScript(`A leader.\nremoves: ${removes}\n> cluster 3\n`)).toThrow('(§5.2)');
  });

  it('that removes an unknown part fails with the list of known parts', () => {
    expect(() => machinesWithout('follower line 9')).toThrow('follower entry restartElectionTimer');
    expect(() => machinesWithout('isMoon in mayGrantVote')).toThrow('isUpToDate in mayGrantVote');
  });

  it('fails at a command that cannot be executed', () => {
    expect(() => runCommands('> elevate S1\n')).toThrow(
      'line 3: elevate is none of cluster, server',
    );
    expect(runCommands('> cluster 3\n> deliver S1 S2\n').failure).toBe(
      'no message in flight from S1 to S2',
    );
    expect(runCommands('> cluster 3\n> timeout S4\n').failure).toBe('there is no server S4');
    expect(runCommands('> cluster 3\n> crash S1\n> timeout S1\n').failure).toBe('S1 is down');
    expect(runCommands('> cluster 3\n> persist S1\n').failure).toBe('S1 has nothing to save');
    expect(runCommands('> cluster 3\n> store S1\n').failure).toContain('no snapshot chunk');
    expect(runCommands('> wait 3 days\n').failure).toContain('ms, seconds, hours');
  });
});
