import { describe, expect, it } from 'vitest';
import { type ApiItem, entryPage } from './referencePage.js';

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

describe('a page of the reference', () => {
  it('lists exports by kind and name, with their comments and with overloads together', () => {
    const page = entryPage('raftchart/x', 'For a test.', [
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
    ]);
    const member = '  /** P. */\n  readonly p: string;';
    const ts = (text: string) => `\`\`\`ts\n${text}\n\`\`\``;
    expect(page.split('\n\n### ')).toEqual([
      '# raftchart/x\n\nFor a test.\n\n## Functions',
      `a\n\n${ts('/** Does a. */\nfunction a(): void;')}`,
      `b\n\n${ts('function b(one: 1): void;\n\nfunction b(two: 2): void;')}\n\n## Values`,
      `v\n\n${ts('const v: 7;')}\n\n## Interfaces`,
      `I\n\n${ts(`/**\n * Two\n * lines.\n */\ninterface I {\n${member}\n}`)}\n`,
    ]);
  });

  it('throws for an unknown kind of export instead of dropping it', () => {
    expect(() => entryPage('raftchart/x', '', [item('Enum', 'E', '')])).toThrow(
      'Enum E has no section',
    );
  });
});
