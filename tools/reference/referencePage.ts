/**
 * Formats one page of the API reference. The common names come first, as prose with examples and
 * tables of options. All other exports follow as declarations, marked as advanced.
 */
import {
  type ApiItem,
  allMembers,
  commentLines,
  commentOf,
  excerptOf,
  isExported,
} from './apiItem.js';
import { defaultValues, namesOf, type Topic } from './commonNames.js';

const sectionTitles: Readonly<Record<string, string>> = {
  Function: 'Advanced functions',
  Class: 'Advanced classes',
  Variable: 'Advanced values',
  Interface: 'Advanced interfaces',
  TypeAlias: 'Advanced types',
};

/** Longer declarations are inferred types of machines, which tell a reader nothing. */
const signatureLinesMax = 30;

/** `items` includes the declarations that the entry point uses but does not export. */
export function entryPage(
  entry: string,
  purpose: string,
  items: readonly ApiItem[],
  topics: readonly Topic[],
  namesOnOtherPage: Iterable<string | undefined> = [],
): string {
  const common = new Set([...topics.flatMap(namesOf), ...namesOnOtherPage]);
  const advanced = items.filter((item) => isExported(item) && !common.has(item.name!));
  const sections = Object.entries(sectionTitles).flatMap(([kind, title]) => {
    const itemsOfKind = advanced.filter((item) => item.kind === kind).toSorted(byName);
    return itemsOfKind.length === 0 ? [] : [`## ${title}`, ...formatGroups(itemsOfKind)];
  });
  const itemWithoutSection = advanced.find(({ kind }) => sectionTitles[kind] === undefined);
  if (itemWithoutSection !== undefined)
    throw new Error(
      `${itemWithoutSection.kind} ${itemWithoutSection.name} has no section in the reference`,
    );
  const links = topics.map(({ name }) => `[${code(name)}](#${name.toLowerCase()})`);
  const paragraphs = [
    `# ${entry}`,
    prose(purpose),
    `Names with examples: ${links.join(', ')}.`,
    'The names in the sections marked as advanced are equally stable, but few programs need them.',
    ...topics.flatMap((topic) => formatTopic(topic, items)),
    ...sections,
  ];
  return `${paragraphs.filter((text) => text !== '').join('\n\n')}\n`;
}

function formatTopic(topic: Topic, items: readonly ApiItem[]): readonly string[] {
  const { name, options = [], related = [] } = topic;
  const overloadsOf = (wanted: string) => {
    const found = items.filter((item) => isExported(item) && item.name === wanted);
    if (found.length === 0) throw new Error(`the common name ${wanted} is not exported`);
    return found;
  };
  const { example } = commentOf(overloadsOf(name)[0]!);
  if (example === undefined) throw new Error(`the common name ${name} has no @example`);
  const values = related.filter(
    (other) => !/^(?:Interface|TypeAlias)$/u.test(overloadsOf(other)[0]!.kind),
  );
  const unused = values.find((value) => /^[a-z]/u.test(value) && !example.includes(value));
  if (unused !== undefined) throw new Error(`the example of ${name} does not use ${unused}`);
  const formatRelated = (other: string) => [
    `### ${other}`,
    ...formatCommon(overloadsOf(other), items),
  ];
  return [
    `## ${name}`,
    ...formatCommon(overloadsOf(name), items, example),
    ...values.flatMap(formatRelated),
    ...options.flatMap((other) => [
      `### ${other}`,
      ...formatOptions(overloadsOf(other)[0]!, items),
    ]),
    ...related.filter((other) => !values.includes(other)).flatMap(formatRelated),
  ];
}

/** Formats a common name: its description, example and signatures, and a list of its members. */
function formatCommon(
  overloads: readonly ApiItem[],
  items: readonly ApiItem[],
  example = commentOf(overloads[0]!).example,
): readonly string[] {
  const item = overloads[0]!;
  const signatures = overloads.map(signatureOf).join('\n');
  const members = allMembers(item, items).map((member) => {
    const { description } = commentOf(member);
    const isGenerated = description.startsWith('Constructs a new instance');
    const text = description === '' || isGenerated ? '' : `: ${oneLine(prose(description))}`;
    return `- ${code(compact(excerptOf(member)))}${text}`;
  });
  return [
    ...overloads.map((overload) => prose(commentOf(overload).description)),
    signatures.split('\n').length > signatureLinesMax ? '' : codeBlock(signatures),
    example === undefined ? '' : `Example:\n\n${codeBlock(example)}`,
    members.join('\n'),
  ];
}

/** A sentence that only states a default: `Default: 5.`, `Defaults to 5.` or `By default, all.` */
const defaultSentence =
  /(?:^|(?<=\.) )(?:Default(?:s to|:)?|By default,?) ((?:`[^`]*`|[^`])+?)\.(?= |$)/u;
const defaultParenthesis = / \(default:? ([^()]+)\)/u;
/** A value that a sentence explains and calls the default. The sentence stays in the meaning. */
const defaultMention = /(`[^`]+`) \(the default\)|[Tt]he default, ([^,]+),/u;

/** Separates the default that a description states from the rest of the description. */
function splitDefault(description: string): { stated: string | undefined; meaning: string } {
  const match = defaultSentence.exec(description) ?? defaultParenthesis.exec(description);
  if (match !== null)
    return { stated: match[1], meaning: description.replace(match[0], '').trim() };
  return { stated: defaultMention.exec(description)?.slice(1).join(''), meaning: description };
}

/** Formats an interface as a table, with the required options first. */
function formatOptions(item: ApiItem, items: readonly ApiItem[]): readonly string[] {
  const values = new Map<string, number | boolean>(Object.entries(defaultValues[item.name!] ?? {}));
  const rows = allMembers(item, items)
    .toSorted(
      (a, b) => Number(a.isOptional ?? false) - Number(b.isOptional ?? false) || byName(a, b),
    )
    .map((member) => {
      const { stated, meaning } = splitDefault(oneLine(prose(commentOf(member).description)));
      const value = values.get(member.name!)?.toLocaleString('en-US');
      const defaultText = value ?? stated ?? (member.isOptional ? '' : 'required');
      const cells = [code(member.name!), code(typeOf(member)), defaultText, meaning];
      return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
    });
  const header = ['| option | type | default | meaning |', '| --- | --- | --- | --- |'];
  return [prose(commentOf(item).description), [...header, ...rows].join('\n')];
}

/** Returns the type of a property, or the parameters and result of a method. */
function typeOf(member: ApiItem): string {
  const range = member.propertyTypeTokenRange;
  const text = range ? excerptOf(member, range) : excerptOf(member).replace(/^\w+\??/u, '');
  return compact(text).replace(/ \| undefined$/u, '');
}

/** Puts a declaration on one line, without modifiers that do not matter to a caller. */
function compact(declaration: string): string {
  return oneLine(declaration).replaceAll('readonly ', '').replace(/;$/u, '');
}

function oneLine(text: string): string {
  return text.replaceAll(/\s+/gu, ' ').trim();
}

/** Converts a doc comment to Markdown. Outside code, `<` would start an HTML tag. */
function prose(text: string): string {
  return text
    .replaceAll(/\{@link ([^}]+)\}/gu, '`$1`')
    .replaceAll(/@throws\s+/gu, 'Throws ')
    .replaceAll(/```[^]*?```|`[^`]*`|</gu, (part) => (part === '<' ? '&lt;' : part));
}

function code(text: string): string {
  return text.includes('`') ? `\`\` ${text} \`\`` : `\`${text}\``;
}

function codeBlock(text: string): string {
  // A doc comment in the text may contain a fence of its own.
  const fence = text.includes('```') ? '````' : '```';
  return `${fence}ts\n${text}\n${fence}`;
}

/** Formats one subsection per name, so that overloads stay together. */
function formatGroups(items: readonly ApiItem[]): readonly string[] {
  const groups = new Map<string, ApiItem[]>();
  for (const item of items) groups.set(item.name!, [...(groups.get(item.name!) ?? []), item]);
  return [...groups].map(
    ([name, group]) => `### ${name}\n\n${codeBlock(group.map(formatDeclaration).join('\n\n'))}`,
  );
}

function signatureOf(item: ApiItem): string {
  const signature = excerptOf(item)
    .replace(/^export (?:declare )?/u, '')
    .trimEnd();
  return item.kind === 'Variable' ? `const ${signature};` : signature;
}

function formatDeclaration(item: ApiItem): string {
  const head = formatComment(item) + signatureOf(item);
  if (item.members === undefined) return head;
  const lines = item.members.map(formatMember).map((text) => text.replaceAll(/^/gmu, '  '));
  return lines.length === 0 ? `${head} {}` : `${head} {\n${lines.join('\n')}\n}`;
}

function formatMember(item: ApiItem): string {
  return formatComment(item) + excerptOf(item).trimEnd();
}

/** Formats an item's doc comment as in source code. A one-line comment stays on one line. */
function formatComment(item: ApiItem): string {
  const lines = commentLines(item);
  if (lines.length === 0) return '';
  if (lines.length === 1) return `/** ${lines[0]} */\n`;
  return `/**\n${lines.map((line) => ` * ${line}`.trimEnd()).join('\n')}\n */\n`;
}

function byName(a: ApiItem, b: ApiItem): number {
  return a.name! < b.name! ? -1 : 1;
}
