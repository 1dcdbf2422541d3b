/** Measures how deeply JSON is nested, without parsing it. */

/** Whether JSON in UTF-8 has more than `depthMax` levels of arrays and objects. */
export function isNestedDeeperThan(json: Uint8Array, depthMax: number): boolean {
  if (json.length <= 2 * depthMax) return false;
  let [depth, isInString] = [0, false];
  for (let offset = 0; offset < json.length; offset++) {
    const byte = json[offset];
    if (byte === quote) isInString = !isInString;
    else if (byte === backslash) offset++;
    else if (isInString) continue;
    else if (byte === closingBracket || byte === closingBrace) depth--;
    else if ((byte === openingBracket || byte === openingBrace) && ++depth > depthMax) return true;
  }
  return false;
}

const [quote, backslash] = [0x22, 0x5c];
const [openingBracket, closingBracket, openingBrace, closingBrace] = [0x5b, 0x5d, 0x7b, 0x7d];
