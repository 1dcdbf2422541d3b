import { expect, it } from 'vitest';
import { redisCommandsPage } from './redisCommandsPage.js';

it('lists commands and subcommands by group, with their syntax and categories', () => {
  const sections = redisCommandsPage().split('\n## ');
  const section = (group: string) => sections.find((text) => text.startsWith(`${group}\n`));
  expect(section('string')).toContain(
    '- `GET key`: Returns the value of a key. (@read @string @fast)',
  );
  expect(section('connection')).toContain('- `CLIENT SETNAME connection-name`: ');
  expect(section('connection')).not.toContain('`CLIENT`');
});
