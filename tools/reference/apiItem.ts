/** Reads API Extractor's model: the declarations, members and doc comments of an entry point. */

/** The fields that the reference reads from API Extractor's description of an export or member. */
export interface ApiItem {
  readonly kind: string;
  readonly name?: string;
  /** Identifies the item. It contains `!~` if the entry point does not export the item. */
  readonly canonicalReference?: string;
  readonly docComment?: string;
  readonly excerptTokens: readonly Token[];
  readonly isOptional?: boolean;
  readonly propertyTypeTokenRange?: TokenRange;
  readonly extendsTokenRanges?: readonly TokenRange[];
  readonly members?: readonly ApiItem[];
}

interface Token {
  readonly text: string;
  /** The item that the token names. */
  readonly canonicalReference?: string;
}

interface TokenRange {
  readonly startIndex: number;
  readonly endIndex: number;
}

export function isExported({ canonicalReference = '' }: ApiItem): boolean {
  return !canonicalReference.includes('!~');
}

/** Returns the source text of a declaration, or of a range of its tokens. */
export function excerptOf(item: ApiItem, range?: TokenRange): string {
  const tokens = item.excerptTokens.slice(range?.startIndex, range?.endIndex);
  return tokens.map(({ text }) => text).join('');
}

/** Returns the lines of a doc comment, without its delimiters. */
export function commentLines({ docComment = '' }: ApiItem): readonly string[] {
  const lines = docComment
    .split('\n')
    .map((line) => line.replace(/^\s*(?:\/\*\*|\*\/|\*)\s?/u, '').trimEnd());
  const text = lines.join('\n').trim();
  return text === '' ? [] : text.split('\n');
}

/** Splits a doc comment into its description and the code of its example. */
export function commentOf(item: ApiItem): { description: string; example: string | undefined } {
  const [description = '', rest = ''] = commentLines(item).join('\n').split('@example');
  return { description: description.trim(), example: /```ts\n([^]*?)\n```/u.exec(rest)?.[1] };
}

/** Returns the members of an interface or class, including those that an interface inherits. */
export function allMembers(item: ApiItem, items: readonly ApiItem[]): readonly ApiItem[] {
  const own = item.members ?? [];
  const inherited = (item.extendsTokenRanges ?? []).flatMap((range) => {
    const tokens = item.excerptTokens.slice(range.startIndex, range.endIndex);
    const [base] = tokens.flatMap(({ canonicalReference }) =>
      items.filter(
        (other) => canonicalReference && other.canonicalReference === canonicalReference,
      ),
    );
    const clause = excerptOf(item, range).trim();
    const isListed = ({ name }: ApiItem) => clause.includes(`'${name}'`);
    return (base === undefined ? [] : allMembers(base, items))
      .filter((member) => !/\bOmit</u.test(clause) || !isListed(member))
      .filter((member) => !/\bPick</u.test(clause) || isListed(member))
      .map((member) => (clause.startsWith('Partial<') ? { ...member, isOptional: true } : member));
  });
  return [...own, ...inherited.filter(({ name }) => !own.some((member) => member.name === name))];
}
