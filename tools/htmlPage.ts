/** Builds a page as one HTML file, with a Content Security Policy that forbids all requests. */
import { createHash } from 'node:crypto';

export interface PageParts {
  readonly title: string;
  readonly style: string;
  /** The HTML of the body, before the script. */
  readonly body: string;
  readonly script: string;
  /** Directives to add to the Content Security Policy. */
  readonly allow?: string;
}

/** Escapes the sequences that would end a script element early. They occur only in literals. */
export function inlineScript(code: string): string {
  return code.replaceAll(/<(?=\/script|!--)/giu, '\\x3c');
}

/** Removes the comments and the white space that a style sheet does not need. */
function minifiedStyle(style: string): string {
  return style
    .replaceAll(/\/\*.*?\*\//gsu, '')
    .replaceAll(/\s+/gu, ' ')
    .replaceAll(/ ?([{};]) ?/gu, '$1');
}

export function htmlPage({ title, body, allow = '', ...parts }: PageParts): string {
  const [style, script] = [minifiedStyle(parts.style), inlineScript(parts.script)];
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
