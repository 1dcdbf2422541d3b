/** The browser code of the HTML format, as strings. `tools/pageParts.ts` generates the module. */
export declare const pageScript: string;
export declare const pageStyle: string;
