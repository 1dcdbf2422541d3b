import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { apiExamples, documentBlocks, importsOf } from '../docTests/documentBlocks.fixture.js';
import type { ApiItem } from './apiItem.js';
import { commonNames, namesOf } from './commonNames.js';
import { entryPage } from './referencePage.js';

const item = (
  kind: string,
  name: string,
  text: string,
  overrides: Partial<ApiItem> = {},
): ApiItem => ({
  kind,
  name,
  excerptTokens: [{ text }],
  ...overrides,
});

const comment = (text: string) => `/**\n${text.replaceAll(/^/gmu, ' * ')}\n */\n`;

const property = (name: string, type: string, text: string, isOptional = true) =>
  item('PropertySignature', name, '', {
    excerptTokens: [{ text: `${name}: ` }, { text: type }],
    propertyTypeTokenRange: { startIndex: 1, endIndex: 2 },
    docComment: comment(text),
    isOptional,
  });

const open = item('Function', 'open', 'export declare function open(o: Options): void;', {
  docComment: comment('Opens a <file> as {@link File}.\n\n@example\n```ts\nopen({});\n```'),
});

describe('a page of the reference', () => {
  it('starts with the common names, with their examples and tables of inherited options', () => {
    const base = item('Interface', 'Base', 'interface Base ', {
      canonicalReference: 'x!~Base',
      members: [property('id', 'string', 'The id.', false), property('secret', 'string', '')],
    });
    const options = item('Interface', 'Options', '', {
      excerptTokens: [
        { text: 'Omit<' },
        { text: 'Base', canonicalReference: 'x!~Base' },
        { text: ", 'secret'>" },
      ],
      extendsTokenRanges: [{ startIndex: 0, endIndex: 3 }],
      members: [
        property('delayMs', 'number | undefined', 'The delay. Default: 1.5 s. It is a minimum.'),
        property('as', "'a' | 'b'", 'The mode (default `a`).'),
      ],
    });
    const close = item('Function', 'close', 'export declare function close(): void;');
    const topics = [{ name: 'open', options: ['Options'] }];
    const page = entryPage('raftchart/x', '', [base, close, open, options], topics);
    expect(
      page.slice(page.indexOf('## '), page.indexOf('### close')).split('\n').filter(Boolean),
    ).toEqual([
      '## open',
      'Opens a &lt;file> as `File`.',
      '```ts',
      'function open(o: Options): void;',
      '```',
      'Example:',
      '```ts',
      'open({});',
      '```',
      '### Options',
      '| option | type | default | meaning |',
      '| --- | --- | --- | --- |',
      '| `id` | `string` | required | The id. |',
      "| `as` | `'a' \\| 'b'` | `a` | The mode. |",
      '| `delayMs` | `number` | 1.5 s | The delay. It is a minimum. |',
      '## Advanced functions',
    ]);
  });

  it('throws for a common name that is missing or has no example', () => {
    const items = [open, item('Function', 'close', '')];
    expect(() => entryPage('x', '', items, [{ name: 'gone' }])).toThrow('gone is not exported');
    expect(() => entryPage('x', '', items, [{ name: 'close' }])).toThrow('close has no @example');
    expect(() => entryPage('x', '', items, [{ name: 'open', related: ['close'] }])).toThrow(
      'the example of open does not use close',
    );
  });

  it('lists advanced exports by kind and name, with comments, and overloads together', () => {
    const page = entryPage(
      'raftchart/x',
      'For a test.',
      [
        item('Function', 'b', 'export declare function b(one: 1): void;'),
        item('Function', 'b', 'export declare function b(two: 2): void;'),
        item('Function', 'a', 'export declare function a(): void;', {
          docComment: '/**\n * Does a.\n */\n',
        }),
        item('Variable', 'v', 'v: 7'),
        item('Interface', 'I', 'export interface I ', {
          docComment: '/**\n * Two\n * lines.\n */\n',
          members: [
            item('PropertySignature', 'p', 'readonly p: string;', {
              docComment: '/**\n * P.\n */\n',
            }),
          ],
        }),
        item('Interface', 'Hidden', 'interface Hidden ', { canonicalReference: 'x!~Hidden' }),
      ],
      [],
    );
    const member = '  /** P. */\n  readonly p: string;';
    const ts = (text: string) => `\`\`\`ts\n${text}\n\`\`\``;
    expect(page.slice(page.indexOf('## ')).split('\n\n### ')).toEqual([
      '## Advanced functions',
      `a\n\n${ts('/** Does a. */\nfunction a(): void;')}`,
      `b\n\n${ts('function b(one: 1): void;\n\nfunction b(two: 2): void;')}\n\n## Advanced values`,
      `v\n\n${ts('const v: 7;')}\n\n## Advanced interfaces`,
      `I\n\n${ts(`/**\n * Two\n * lines.\n */\ninterface I {\n${member}\n}`)}\n`,
    ]);
  });

  it('throws for an unknown kind of export instead of dropping it', () => {
    expect(() => entryPage('raftchart/x', '', [item('Enum', 'E', '')], [])).toThrow(
      'Enum E has no section',
    );
  });
});

describe('the common names', () => {
  const entries = Object.entries(commonNames);

  it('have examples', () => {
    const shown = new Set(apiExamples().flatMap(({ text }) => importsOf(text)));
    const names = entries.flatMap(([entry, { topics }]) =>
      topics.map(({ name }) => `${entry} ${name}`),
    );
    expect(names.filter((name) => !shown.has(name))).toEqual([]);
  });

  it('include every name that the user’s part of the manual imports', () => {
    const common = entries.flatMap(([entry, { topics }]) =>
      topics.flatMap(namesOf).map((name) => `${entry} ${name}`),
    );
    const advanced = documentBlocks()
      .filter(({ page }) => !page.startsWith('docs/internals/'))
      .flatMap(({ text, location }) =>
        importsOf(text)
          .filter((name) => !common.includes(name))
          .map((name) => `${location}: ${name}`),
      );
    expect(advanced, 'add these names to tools/reference/commonNames.ts').toEqual([]);
  });
});

it('the generated pages have no text that a Vue template would interpret', () => {
  const folder = new URL('../../docs/3-reference/api/', import.meta.url);
  for (const name of readdirSync(folder)) {
    const text = readFileSync(new URL(name, folder), 'utf8').replaceAll(/^(`{3,})[^]*?^\1$/gmu, '');
    expect(text, name).not.toContain('{{');
    expect(text.replaceAll(/(`+)[^]*?\1/gu, ''), name).not.toMatch(/<\w/u);
  }
});
