/** How the entries of earlier feature levels keep the classes of values. */
import { supports } from '../../../../actors/capabilities.js';
import { currentEncoding, type Encoding } from '../../model/packing/pack.js';
import { withoutBuffers } from '../../model/packing/tagPaths.js';

/** Below level 7, an object without a prototype becomes an ordinary one. */
const withPrototypes: Encoding = { ...currentEncoding, isBare: () => false, toBare: (it) => it };

/** Below level 5, a subclass such as `Buffer` also becomes its built-in base class. */
const withBaseClasses: Encoding = {
  ...withPrototypes,
  isArray: Array.isArray,
  isOfClass: <T>(value: object, type: new () => T): value is T & object => value instanceof type,
  bufferTag: undefined,
  adapt: withoutBuffers,
};

export function legacyEncodingOf(semanticsLevel: number): Encoding {
  return supports(semanticsLevel, 'exactClasses') ? withPrototypes : withBaseClasses;
}
