/** Tells a misspelt name from a global that this process lacks, but another platform defines. */
import { oneOf, textOf } from './builtIns.js';
import type { ScriptLocation } from './nodeLoadedScripts.js';
import { bindingOf } from './nodeSyntax.js';

/** The globals of browsers, workers and later versions of Node. An omission causes a gap. */
const ofPlatforms = oneOf`window self document navigator navigation location history screen parent
  top opener frames frameElement origin (?:local|session)Storage indexedDB caches cookieStore
  customElements speechSynthesis visualViewport scheduler trustedTypes devicePixelRatio
  isSecureContext crossOriginIsolated (?:inner|outer)(?:Width|Height) page[XY]Offset
  screen(?:X|Y|Left|Top) scroll(?:X|Y|To|By)? (?:move|resize)(?:To|By) alert confirm prompt print
  open close closed stop focus blur name status event length postMessage reportError matchMedia
  get(?:ComputedStyle|Selection) createImageBitmap show\w+Picker (?:add|remove)EventListener
  dispatchEvent on[a-z]{3,} (?:request|cancel)(?:AnimationFrame|IdleCallback) importScripts clients
  registration serviceWorker skipWaiting chrome Deno Bun Temporal Iterator URLPattern
  (?:HTML|SVG|CSS|DOM|XML|XPath|RTC|IDB|GPU|MIDI|Web|webkit|Audio|Video|Media|Image|File|Font)\w*
  (?:Speech|Payment|Canvas|Offscreen|Offline|Clipboard|Document|Node|Animation|Geolocation)\w*
  (?:[A-Z]\w+)?(?:Event|Observer|Element|Worker|Node|Credential) Window Notification EventSource
  Storage Option Range Selection Text Comment Touch Path2D DataTransfer ShadowRoot KeyframeEffect
  Highlight VTTCue`;

/** Matches `typeof gtag`, `window.gtag` and `'gtag' in`. */
const existenceTest =
  /\b(?:typeof[\s(]+|(?:window|globalThis|global|self)\??\.)(?=([\w$]+))|([\w$]+)['"]\s*in\b/gu;

export class Globals {
  readonly #tested = new Set<string>();

  /** Notes the names whose existence a function tests. */
  addTestsIn(code: object): void {
    for (const [, name, quoted] of textOf(code).matchAll(existenceTest))
      this.#tested.add(name ?? quoted!);
  }

  /** Whether a name that neither the closure of `code` nor this process has may be defined. */
  mayExist(name: string, code: object, location: ScriptLocation | undefined): boolean {
    if (ofPlatforms.test(name) || this.#tested.has(name)) return true;
    // The inspector may omit a variable that is not initialized yet.
    return bindingOf(name, textOf(code), location) !== undefined;
  }
}
