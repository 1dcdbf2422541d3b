/** Escapes text for XML content and double-quoted attributes. */
import { withoutControls } from './formats/plainNames.js';

/** Escapes text for XML content or a double-quoted attribute. Control characters become `?`. */
export function escapeXml(text: string): string {
  return withoutControls(text)
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('"', '&quot;');
}
