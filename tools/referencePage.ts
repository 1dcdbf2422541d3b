/** Formats one page of the API reference: an entry point's exports, with their doc comments. */

/** The fields that this file reads from API Extractor's description of an export or member. */
export interface ApiItem {
  readonly kind: string;
  readonly name?: string;
  readonly docComment?: string;
  readonly excerptTokens: readonly { readonly text: string }[];
  readonly members?: readonly ApiItem[];
}

const sectionTitles: Readonly<Record<string, string>> = {
  Function: 'Functions',
  Class: 'Classes',
  Variable: 'Values',
  Interface: 'Interfaces',
  TypeAlias: 'Types',
};

export function entryPage(entry: string, purpose: string, items: readonly ApiItem[]): string {
  const sections = Object.entries(sectionTitles).flatMap(([kind, title]) => {
    const itemsOfKind = items.filter((item) => item.kind === kind).toSorted(byName);
    return itemsOfKind.length === 0 ? [] : [`## ${title}`, ...formatGroups(itemsOfKind)];
  });
  const itemWithoutSection = items.find(({ kind }) => sectionTitles[kind] === undefined);
  if (itemWithoutSection !== undefined)
    throw new Error(
      `${itemWithoutSection.kind} ${itemWithoutSection.name} has no section in the reference`,
    );
  return `${[`# ${entry}`, purpose, ...sections].join('\n\n')}\n`;
}

/** Formats one subsection per name, so that overloads stay together. */
function formatGroups(items: readonly ApiItem[]): readonly string[] {
  const groups = new Map<string, ApiItem[]>();
  for (const item of items) groups.set(item.name!, [...(groups.get(item.name!) ?? []), item]);
  return [...groups].map(
    ([name, group]) =>
      `### ${name}\n\n\`\`\`ts\n${group.map(formatDeclaration).join('\n\n')}\n\`\`\``,
  );
}

function formatDeclaration(item: ApiItem): string {
  const comment = formatComment(item);
  const signature = excerptOf(item)
    .replace(/^export declare /u, '')
    .replace(/^export /u, '')
    .trimEnd();
  if (item.members === undefined) {
    return comment + (item.kind === 'Variable' ? `const ${signature};` : signature);
  }
  const lines = item.members.map(formatMember).map((text) => text.replaceAll(/^/gmu, '  '));
  return lines.length === 0
    ? `${comment}${signature} {}`
    : `${comment}${signature} {\n${lines.join('\n')}\n}`;
}

function formatMember(item: ApiItem): string {
  return formatComment(item) + excerptOf(item).trimEnd();
}

function excerptOf({ excerptTokens }: ApiItem): string {
  return excerptTokens.map(({ text }) => text).join('');
}

/** Formats an item's doc comment as in source code. A one-line comment stays on one line. */
function formatComment({ docComment = '' }: ApiItem): string {
  const lines = docComment
    .split('\n')
    .map((line) => line.replace(/^\s*(?:\/\*\*|\*\/|\*)\s?/u, '').trimEnd())
    .filter((line, index, all) => line !== '' || (index > 0 && index < all.length - 2));
  if (lines.length === 0) return '';
  if (lines.length === 1) return `/** ${lines[0]} */\n`;
  return `/**\n${lines.map((line) => ` * ${line}`.trimEnd()).join('\n')}\n */\n`;
}

function byName(a: ApiItem, b: ApiItem): number {
  return a.name! < b.name! ? -1 : 1;
}
