// SPDX-License-Identifier: Apache-2.0
// Confirmation dialog that previews the effects of a change.

import { post } from '../api.js';
import { refetch } from '../details.js';
import { h, render } from '../dom.js';
import { count } from '../format.js';
import { splitError } from '../model/jobs.js';
import { changeList } from './changes.js';
import { showMessage } from './toast.js';

const typingDelay = 300;
const fields = {
  scale: { name: 'replicas', label: 'Replicas', type: 'number', read: (text) => /^\d+$/.test(text) ? Number(text) : null },
  image: { name: 'image', label: 'Image', type: 'text', read: (text) => text.trim() || null },
};
const dangerous = new Set(['drain', 'demote', 'cancel', 'delete', 'deleteJobs', 'deleteFailed', 'revoke', 'removeSandbox', 'removePool']);

let current = null;

/**
 * Opens the dialog.
 * @param {{kind: string, id: string, revision?: number, key?: string}} request The change.
 * @param {string} title The title shown until the server's preview arrives.
 * @param {string} value The initial field value, if the change takes one.
 */
export function openAction(request, title, value = '') {
  const dialog = document.getElementById('dialog');
  current = { request, title, value: String(value), field: fields[request.kind], preview: null, hint: '', error: '', isBusy: true, number: 0, timer: 0 };
  draw();
  dialog.onclose = () => {
    clearTimeout(current?.timer);
    current = null;
    render(dialog);
  };
  dialog.showModal();
  dialog.querySelector('input')?.select();
  preview(current);
}

/** Renders a button that opens the dialog. `label` is a fuller `title` for screen readers. */
export const actionButton = (title, request, label) =>
  h('button', { type: 'button', 'aria-label': label, onclick: () => openAction(request, `${title}?`) }, title);

async function preview(action) {
  const number = ++action.number;
  const request = complete(action);
  Object.assign(action, { preview: null, hint: 'Enter a value to preview the change.', isBusy: request !== null });
  draw();
  if (!request) return;
  try {
    const result = await post('actions/preview', request);
    if (number !== action.number) return;
    Object.assign(action, { preview: result, isBusy: false });
  } catch (error) {
    if (number !== action.number) return;
    // Usually this means a no-op, which isn't an error until the user enters a value.
    Object.assign(action, error.status === 409 ? { hint: error.message } : { hint: '', error: error.message }, { isBusy: false });
  }
  draw();
}

async function confirm(action) {
  if (!action.preview || action.isBusy) return;
  const number = action.number;
  Object.assign(action, { isBusy: true, error: '' });
  draw();
  try {
    const result = await post('actions', { ...complete(action), version: action.preview.version });
    showMessage(result.message);
    refetch();
    if (action === current) document.getElementById('dialog').close();
  } catch (error) {
    if (number !== action.number) return;
    Object.assign(action, { error: error.message, isBusy: false });
    // The object has changed, so the preview may be stale.
    if (error.status === 409) await preview(action);
    else draw();
  }
}

function complete({ request, field, value }) {
  if (!field) return request;
  const read = field.read(value);
  return read === null ? null : { ...request, [field.name]: read };
}

function type(action, value) {
  Object.assign(action, { value, error: '', preview: null, isBusy: true });
  action.number++;
  clearTimeout(action.timer);
  action.timer = setTimeout(() => preview(action), typingDelay);
  draw();
}

function draw() {
  const action = current;
  if (!action) return;
  const { preview: shown, field } = action;
  const submit = (event) => {
    event.preventDefault();
    confirm(action);
  };
  render(document.getElementById('dialog'), h('form', { onsubmit: submit },
    h('div', { class: 'head' }, h('h2', { id: 'dialog-title' }, shown?.title ?? action.title)),
    h('div', { class: 'body' },
      field && h('label', null, field.label, h('input', {
        type: field.type, min: field.type === 'number' ? '0' : null, required: true, autocomplete: 'off', spellcheck: 'false',
        value: action.value, oninput: (event) => type(action, event.target.value),
      })),
      h('div', { 'aria-live': 'polite', 'aria-busy': String(action.isBusy) }, shown ? [effects(shown), errorList(action)] : h('p', { class: 'muted' },
        action.isBusy ? 'Loading preview…' : action.hint)),
      action.error && h('p', { class: 'error', role: 'alert' }, action.error)),
    h('div', { class: 'foot' },
      h('button', { type: 'button', onclick: () => document.getElementById('dialog').close() }, action.request.kind === 'cancel' ? 'Close' : 'Cancel'),
      h('button', { type: 'submit', class: dangerous.has(action.request.kind) ? 'danger' : 'primary', disabled: !shown || action.isBusy },
        shown?.button ?? 'Continue'))));
}

const effects = ({ effects: sentences, warnings, changes }) => [
  sentences.length > 0 && h('div', { class: 'effects' }, h('h3', null, 'What will happen'), h('ul', null, sentences.map((text) => h('li', null, text)))),
  warnings.length > 0 && h('ul', { class: 'notices' }, warnings.map((text) => h('li', null, text))),
  changes.length > 0 && h('details', { open: changes.length <= 5 }, h('summary', null, 'Changed settings'), changeList(changes)),
];

// A group's jobs can have different errors. Choosing one narrows the action to its jobs.
function errorList(action) {
  const { errors, unlistedJobs } = action.preview;
  const narrow = (error) => {
    action.request = { ...action.request, error };
    document.querySelector('#dialog .foot button').focus(); // The clicked button is about to disappear.
    preview(action);
  };
  const item = ({ error, jobs }) => {
    const { cause, outer } = splitError(error);
    return h('li', null,
      h('span', null, h('bdi', { class: 'long' }, cause || 'no error recorded'), outer && h('div', { class: 'muted small' }, 'in ', h('bdi', { class: 'long' }, outer))),
      h('span', { class: 'muted nowrap' }, count(jobs, 'job')),
      errors.length > 1 && h('button', { type: 'button', 'aria-label': `Only these: ${cause}`, disabled: action.isBusy, onclick: () => narrow(error) }, 'Only these'));
  };
  return errors.length > 0 && h('div', { class: 'errors' },
    h('h3', null, errors.length === 1 ? 'Error message' : `${unlistedJobs ? 'More than ' : ''}${errors.length} different error messages`),
    unlistedJobs && h('p', null, `This also affects ${count(unlistedJobs, 'job')} with messages that are not listed. To review them, open the list of jobs.`),
    h('ul', null, errors.map(item)));
}
