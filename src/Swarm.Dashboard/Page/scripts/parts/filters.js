// SPDX-License-Identifier: Apache-2.0
// A form that keeps its values in the URL, so filtered lists can be shared and the back button works.

import { h } from '../dom.js';
import { changeQuery } from './jobs.js';

// Draft input, kept until the URL changes.
let draft = { address: '', values: {} };

const toLocal = (milliseconds) => {
  const time = new Date(Number(milliseconds));
  return Number(milliseconds) > 0 && time.getFullYear() < 9999 ? new Date(time - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 16) : '';
};

/**
 * Renders the form.
 * @param {{name: string, label: string, isTime?: boolean}[]} fields The fields. Times appear in the URL as milliseconds.
 * @param {Object<string, string>} query The query parameters.
 */
export function filters(fields, query) {
  if (draft.address !== location.hash) {
    const values = fields.map(({ name, isTime }) => [name, isTime ? toLocal(query[name]) : query[name] ?? '']);
    draft = { address: location.hash, values: Object.fromEntries(values) };
  }
  const { values } = draft;
  const onsubmit = (event) => {
    event.preventDefault();
    const read = ({ name, isTime }) => [name, isTime && values[name] ? Math.max(1, new Date(values[name]).getTime()) : values[name]];
    location.hash = changeQuery({ ...Object.fromEntries(fields.map(read)), page: '' });
  };
  const names = [...fields.map(({ name }) => name), 'cause'];
  return h('form', { class: 'toolbar filters', key: 'filters', onsubmit },
    fields.map(({ name, label, isTime }) => h('label', { key: name }, h('span', { class: 'muted small' }, label), h('input', {
      type: isTime ? 'datetime-local' : 'search', name, maxlength: isTime ? null : '256', value: values[name] ?? '',
      oninput: (event) => { values[name] = event.target.value; },
    }))),
    h('button', { type: 'submit' }, 'Filter'),
    names.some((name) => query[name]) && h('a', { class: 'button', href: changeQuery(Object.fromEntries([...names, 'page'].map((name) => [name, '']))) }, 'Clear filters'));
}
