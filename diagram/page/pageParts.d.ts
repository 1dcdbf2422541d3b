/**
 * The browser code of the HTML format, as strings. `tools/bundling/pageParts.ts` generates the
 * module.
 */
export declare const pageScript: string;
export declare const pageStyle: string;
