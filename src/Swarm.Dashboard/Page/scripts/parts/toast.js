// SPDX-License-Identifier: Apache-2.0
import { h, render } from '../dom.js';
import { icon } from './icons.js';

const displayTime = 8_000;
const messages = [];
let last = 0;

/** Shows a message briefly. Errors stay until dismissed. */
export function showMessage(text, isError = false) {
  const message = { id: ++last, text, isError };
  messages.push(message);
  draw();
  if (!isError) setTimeout(() => close(message), displayTime);
}

function close(message) {
  const i = messages.indexOf(message);
  if (i >= 0) messages.splice(i, 1);
  draw();
}

function draw() {
  render(document.getElementById('toasts'), messages.map((message) => h('div', { key: message.id, class: message.isError ? 'bad' : null },
    h('span', null, message.text),
    h('button', { type: 'button', class: 'plain', 'aria-label': 'Dismiss', onclick: () => close(message) }, icon('close')))));
}
