/** Helpers to find and create DOM elements. */

/** @template {HTMLElement} E @param {string} id @returns {E} */
export function elementById(id) {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`the page has no element ${id}`);
  return /** @type {E} */ (found);
}

/** @param {string} tag @param {string} name The class name. @param {(Node | string)[]} children */
export function createElement(tag, name, ...children) {
  const node = document.createElement(tag);
  if (name !== '') node.className = name;
  node.append(...children);
  return node;
}

/** @param {string} label @param {() => void} onClick */
export function createButton(label, onClick) {
  const node = /** @type {HTMLButtonElement} */ (createElement('button', '', label));
  node.type = 'button';
  node.addEventListener('click', onClick);
  return node;
}

/** Copies text to the clipboard, and shows the result on the button. */
/** @param {HTMLButtonElement} copyButton @param {string} text */
export async function copyToClipboard(copyButton, text) {
  const label = copyButton.dataset['said'] ?? copyButton.textContent ?? '';
  copyButton.dataset['said'] = label;
  try {
    await navigator.clipboard.writeText(text);
    copyButton.textContent = 'Copied';
  } catch {
    copyButton.textContent = 'Copy failed: select the text and copy it';
  }
  copyButton.addEventListener('blur', () => (copyButton.textContent = label), { once: true });
}
