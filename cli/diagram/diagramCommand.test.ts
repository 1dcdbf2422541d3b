import { CommanderError } from 'commander';
import { describe, expect, it } from 'vitest';
import type { Actions } from '../actions.js';
import { program } from '../program.js';

/** Returns the arguments passed to the action, or the usage error that was printed. */
async function parse(...args: string[]): Promise<unknown> {
  let received: unknown[] = [];
  const actions = {
    diagram: async (...callArgs: unknown[]) => {
      received = callArgs.slice(0, 2);
    },
  };
  const raftchart = program('1.2.3', actions as unknown as Actions);
  let printed = '';
  const writeErr = (text: string) => void (printed += text);
  for (const command of [raftchart, ...raftchart.commands]) command.configureOutput({ writeErr });
  try {
    await raftchart.parseAsync(['diagram', ...args], { from: 'user' });
  } catch (error) {
    expect(error).toBeInstanceOf(CommanderError);
    return printed;
  }
  return received;
}

describe('the diagram command', () => {
  it('defaults to standard output and the auto theme', async () => {
    expect(await parse('leader')).toEqual([['leader'], { theme: 'auto' }]);
  });

  it('parses all options', async () => {
    const args = '--format dot --role leader --active a,b.c --coverage f --theme dark --out o';
    const options = { format: 'dot', role: 'leader', active: ['a', 'b.c'] };
    const rest = { coverage: 'f', theme: 'dark', out: 'o' };
    expect(await parse('server', ...args.split(' '))).toEqual([
      ['server'],
      { ...options, ...rest },
    ]);
  });

  it('parses the detail and the direction of a picture', async () => {
    expect(await parse('lock', '--detail', 'events', '--direction', 'right')).toEqual([
      ['lock'],
      { theme: 'auto', detail: 'events', direction: 'right' },
    ]);
    expect(await parse('lock', '--detail', 'all')).toContain('auto, states, events, actions, full');
  });

  it('rejects an unknown format and a missing machine', async () => {
    expect(await parse('leader', '--format', 'gif')).toContain(
      'svg, html, mermaid, dot, json, scxml',
    );
    expect(await parse()).toContain("missing required argument 'machine'");
  });
});
