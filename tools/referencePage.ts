/** Formats one page of the API reference: an entry point's exports, with their doc comments. */

/** The fields used here of API Extractor's model of an export or a member. */
export interface Item {
  readonly kind: string;
  readonly name?: string;
  readonly docComment?: string;
  readonly excerptTokens: readonly { readonly text: string }[];
  readonly members?: readonly Item[];
}

const kinds: Readonly<Record<string, string>> = {
  Function: 'Functions',
  Class: 'Classes',
  Variable: 'Values',
  Interface: 'Interfaces',
  TypeAlias: 'Types',
};

/** Returns the Markdown page of an entry point. */
export function entryPage(entry: string, purpose: string, items: readonly Item[]): string {
  const sections = Object.entries(kinds).flatMap(([kind, title]) => {
    const some = items.filter((item) => item.kind === kind).toSorted(byName);
    return some.length === 0 ? [] : [`## ${title}`, ...groupsOf(some)];
  });
  const unknown = items.find(({ kind }) => kinds[kind] === undefined);
  if (unknown !== undefined)
    throw new Error(`${unknown.kind} ${unknown.name} has no section in the reference`);
  return `${[`# ${entry}`, purpose, ...sections].join('\n\n')}\n`;
}

/** Formats one subsection per name, so that overloads stay together. */
function groupsOf(items: readonly Item[]): readonly string[] {
  const groups = new Map<string, Item[]>();
  for (const item of items) groups.set(item.name!, [...(groups.get(item.name!) ?? []), item]);
  return [...groups].map(
    ([name, group]) => `### ${name}\n\n\`\`\`ts\n${group.map(declaration).join('\n\n')}\n\`\`\``,
  );
}

function declaration(item: Item): string {
  const comment = commentOf(item);
  const head = textOf(item)
    .replace(/^export declare /u, '')
    .replace(/^export /u, '')
    .trimEnd();
  if (item.members === undefined) {
    return comment + (item.kind === 'Variable' ? `const ${head};` : head);
  }
  const lines = item.members.map(member).map((text) => text.replaceAll(/^/gmu, '  '));
  return lines.length === 0
    ? `${comment}${head} {}`
    : `${comment}${head} {\n${lines.join('\n')}\n}`;
}

function member(item: Item): string {
  return commentOf(item) + textOf(item).trimEnd();
}

function textOf({ excerptTokens }: Item): string {
  return excerptTokens.map(({ text }) => text).join('');
}

/** Formats a doc comment as in the source, on one line if it has only one. */
function commentOf({ docComment = '' }: Item): string {
  const lines = docComment
    .split('\n')
    .map((line) => line.replace(/^\s*(?:\/\*\*|\*\/|\*)\s?/u, '').trimEnd())
    .filter((line, place, all) => line !== '' || (place > 0 && place < all.length - 2));
  if (lines.length === 0) return '';
  if (lines.length === 1) return `/** ${lines[0]} */\n`;
  return `/**\n${lines.map((line) => ` * ${line}`.trimEnd()).join('\n')}\n */\n`;
}

function byName(one: Item, other: Item): number {
  return one.name! < other.name! ? -1 : 1;
}
