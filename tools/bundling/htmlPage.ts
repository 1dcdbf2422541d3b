/** Builds a page as one HTML file, with a Content Security Policy that forbids all requests. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';

export interface PageParts {
  readonly title: string;
  readonly style: string;
  /** The HTML of the body, before the script. */
  readonly body: string;
  readonly script: string;
  /** Directives to add to the Content Security Policy. */
  readonly allow?: string;
}

/** Escapes text that would close a script element. Assumes that it occurs only inside literals. */
export function inlineScript(code: string): string {
  return code.replaceAll(/<(?=\/script|!--)/giu, '\\x3c');
}

/** Reads style sheets of the project, and joins them without comments and needless white space. */
export function readStyles(project: string, names: readonly string[]): string {
  return names
    .map((name) => readFileSync(path.join(project, name), 'utf8'))
    .join('')
    .replaceAll(/\/\*.*?\*\//gsu, '')
    .replaceAll(/\s+/gu, ' ')
    .replaceAll(/ ?([{};]) ?/gu, '$1');
}

export function htmlPage({ title, style, body, allow = '', ...parts }: PageParts): string {
  const script = inlineScript(parts.script);
  const hash = (text: string) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
  const policy =
    `default-src 'none'; script-src ${hash(script)}; style-src ${hash(style)}; img-src data:; ` +
    `base-uri 'none'; form-action 'none'; ${allow}`;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<link rel="icon" href="data:,">
<style>${style}</style>
</head>
<body>
${body}
<script>${script}</script>
</body>
</html>
`;
}
