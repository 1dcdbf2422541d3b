/** A module that `lengths.ts` imports with its extension. */
export const wordsOf = (text: string): readonly string[] => text.match(/[a-z]+/gu) ?? [];
