/** Sanitizes ids and text for output formats with restricted character sets. */
import { type Chart, statesOf } from './chart.js';

/**
 * Maps each state id to a unique identifier. Characters that match `invalid` become underscores.
 * Underscores are also appended while an identifier is already in use or equals a `reserved` word,
 * ignoring case.
 */
export function safeIdentifiers(
  chart: Chart,
  reserved: readonly string[] = [],
  invalid = /\W/g,
): ReadonlyMap<string, string> {
  const usedIdentifiers = new Set<string>();
  const reservedWords = new Set(reserved.map((word) => word.toLowerCase()));
  return new Map(
    statesOf(chart).map(({ id }) => {
      let name = id.replace(invalid, '_').replace(/^(?=\d)/, '_');
      while (usedIdentifiers.has(name) || reservedWords.has(name.toLowerCase())) name += '_';
      usedIdentifiers.add(name);
      return [id, name];
    }),
  );
}

/**
 * Matches what XML forbids, and the controls that would reorder the text around a name. Joiners and
 * direction marks are not included: Persian, Hindi, Hebrew and emoji need them.
 */
const controlChars = /[\p{Cc}\p{Cs}\ufffe\uffff\u202a-\u202e\u2066-\u2069]/gu;

/** Replaces line breaks and tabs with spaces, and other control characters with `?`. */
export function withoutControlChars(text: string): string {
  return text.replace(/ *[\t\n\v\f\r\u0085\p{Zl}\p{Zp}]+ */gu, ' ').replace(controlChars, '?');
}

/** Matches an `&` that starts something like an HTML entity, as in `c&beta;`. */
export const entityStart = /&(?=#?\w+;)/gu;

/** Escapes text for XML content or a double-quoted attribute. Control characters become `?`. */
export function escapeXml(text: string): string {
  return withoutControlChars(text)
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll(']]>', ']]&gt;')
    .replaceAll('"', '&quot;');
}
