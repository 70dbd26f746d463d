// SPDX-License-Identifier: Apache-2.0
import { h } from '../dom.js';
import { byName, number } from '../format.js';
import { refresh } from '../refresh.js';

const pageSize = 100;
const settings = new Map();

/**
 * Shows a sortable table. On phones, rows become blocks.
 * @param {string} name Identifies the table so its sort order persists.
 * @param {string} caption The name of the table for screen readers.
 * @param {{title: string, cell: (row) => any, sort?: (row) => string | number, number?: boolean, descending?: boolean}[]} columns
 * `sort` returns the row's sort key.
 * @param {{id: string}[]} rows The rows in default order.
 */
export function table(name, caption, columns, rows) {
  const setting = settings.get(name) ?? { column: '', descending: false, shown: pageSize };
  const shown = order(columns, rows, setting).slice(0, setting.shown);
  const change = (changes) => {
    settings.set(name, { ...setting, ...changes });
    refresh();
  };

  return [
    h('div', { class: 'table', key: name },
      h('table', { class: 'stack' },
        h('caption', { class: 'hidden-text' }, caption),
        h('thead', null, h('tr', null, columns.map((column) => heading(column, setting, change)))),
        h('tbody', null, shown.map((row) => h('tr', { key: row.id },
          columns.map((column) => h('td', { class: column.number ? 'number' : null, 'data-label': column.title }, column.cell(row)))))))),
    rows.length > shown.length && h('p', { class: 'toolbar', key: name + '-more' },
      h('span', { class: 'muted' }, `Showing ${number(shown.length)} of ${number(rows.length)}.`),
      h('button', { type: 'button', onclick: () => change({ shown: setting.shown + 5 * pageSize }) }, 'Show more')),
  ];
}

function heading(column, setting, change) {
  const isSorted = setting.column === column.title;
  return h('th', {
    scope: 'col',
    class: column.number ? 'number' : null,
    'aria-sort': isSorted ? (setting.descending ? 'descending' : 'ascending') : null,
  }, column.sort
    ? h('button', {
      type: 'button',
      onclick: () => change({ column: column.title, descending: isSorted ? !setting.descending : column.descending === true }),
    }, column.title)
    : column.title);
}

function order(columns, rows, { column, descending }) {
  const sort = columns.find(({ title }) => title === column)?.sort;
  if (!sort) return rows;
  const sign = descending ? -1 : 1;
  return rows.map((row) => [sort(row), row])
    .sort(([a], [b]) => sign * (typeof a === 'number' && typeof b === 'number' ? a - b : byName(String(a), String(b))))
    .map(([, row]) => row);
}
