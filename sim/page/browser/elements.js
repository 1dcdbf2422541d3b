/** Helpers to find and create DOM elements. */

/** @template {HTMLElement} E @param {string} id @returns {E} */
export function element(id) {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`the page has no element ${id}`);
  return /** @type {E} */ (found);
}

/** @param {string} tag @param {string} name The class name. @param {(Node | string)[]} inner */
export function make(tag, name, ...inner) {
  const made = document.createElement(tag);
  if (name !== '') made.className = name;
  made.append(...inner);
  return made;
}

/** @param {string} said @param {() => void} press */
export function button(said, press) {
  const made = /** @type {HTMLButtonElement} */ (make('button', '', said));
  made.type = 'button';
  made.addEventListener('click', press);
  return made;
}

/** Copies text to the clipboard, and shows the result on the button. */
/** @param {HTMLButtonElement} pressed @param {string} text */
export async function copy(pressed, text) {
  const said = pressed.dataset['said'] ?? pressed.textContent ?? '';
  pressed.dataset['said'] = said;
  try {
    await navigator.clipboard.writeText(text);
    pressed.textContent = 'Copied';
  } catch {
    pressed.textContent = 'Copy failed: select the text and copy it';
  }
  pressed.addEventListener('blur', () => (pressed.textContent = said), { once: true });
}
