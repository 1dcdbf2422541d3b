import { Command, Option } from 'commander';
import { describe, expect, it } from 'vitest';
import type { Actions } from '../../cli/actions.js';
import { variablesOf } from '../../cli/environment.js';
import { program } from '../../cli/program.js';
import { optionsPage } from './optionsPage.js';

describe('the page of options', () => {
  it('describes a shared option once, and names the subcommands that take an option', () => {
    const root = new Command('x');
    const port = () => new Option('--port <number>', 'the port').default(7).env('PORT');
    root
      .command('run')
      .description('run it')
      .addOption(port())
      .addOption(new Option('--secret').hideHelp())
      .requiredOption('--url <url>', 'such as x://<host>, unless --port is given');
    const keys = root.command('keys').description('manage keys');
    keys.command('list').description('list them').addOption(port());
    keys
      .command('drop')
      .description('drop some')
      .argument('<key...>', 'their names')
      .addOption(port())
      .addOption(new Option('--mode <mode>', 'how').choices(['a', 'b']));
    expect(optionsPage(root).split('\n').filter(Boolean).slice(5)).toEqual([
      '## run',
      'Run it.',
      '| option | meaning | default |',
      '|---|---|---|',
      '| `--port <number>` | the port; variable: `PORT` | 7 |',
      '| `--url <url>` | such as `x://<host>`, unless `--port` is given | required |',
      '## keys',
      'Manage keys.',
      '- `list`: list them.',
      '- `drop <key...>`: drop some. `<key...>`: their names.',
      '| option | meaning | default |',
      '|---|---|---|',
      '| `--mode a\\|b` (drop) | how |  |',
      'Also: [`--port`](#run).',
    ]);
  });

  it('has every option and variable of raftchart, and no markup outside code', () => {
    const raftchart = program('', {} as Actions);
    const page = optionsPage(raftchart);
    for (const command of raftchart.commands) {
      const section = page.split('\n## ').find((text) => text.startsWith(`${command.name()}\n`));
      for (const user of [command, ...command.commands]) {
        for (const { long, hidden } of user.options)
          if (!hidden) expect(section).toMatch(new RegExp(`\`${long}[\` ]`, 'u'));
        for (const variable of variablesOf(user)) expect(page).toContain(`\`${variable}\``);
      }
    }
    expect(page.replaceAll(/`[^`]*`/gu, '')).not.toMatch(/[<{\\]/u);
  });
});
