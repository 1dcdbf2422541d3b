/**
 * The script and the styles of the run page (`browser/`), as strings. This module has no source:
 * `tools/bundling/pageParts.ts` generates it for builds and tests.
 */

/** The bundled script, escaped for a script element. */
export const pageScript: string;

/** The style sheets, concatenated. */
export const pageStyle: string;
