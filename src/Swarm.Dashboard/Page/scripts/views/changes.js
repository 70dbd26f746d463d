// SPDX-License-Identifier: Apache-2.0
// The recent changes page: who changed what.

import { polled } from '../details.js';
import { h } from '../dom.js';
import { count } from '../format.js';
import { empty, heading, loaded, when } from '../parts/basics.js';
import { changeList, changeSummary, withoutRestart } from '../parts/changes.js';
import { table } from '../parts/table.js';
import { refresh } from '../refresh.js';

const maxSettings = 4;
let filter = '';

const columns = [
  { title: 'Change', sort: (change) => change.name, cell: (change) => h('span', null, changeSummary(change)) },
  { title: 'Settings', cell: (change) => change.summary ?? settings(withoutRestart(change.changes)) },
  { title: 'By', sort: (change) => change.author, cell: (change) => change.author },
  { title: 'When', sort: (change) => -new Date(change.at), cell: (change) => h('span', { class: 'nowrap' }, when(change.at)) },
];

const settings = (changes) => changes.length > 0 && h('div', null,
  changeList(changes.slice(0, maxSettings)),
  changes.length > maxSettings && h('p', { class: 'muted small' }, `and ${count(changes.length - maxSettings, 'other setting')}`));

/** Shows changes as a table. */
export const changeTable = (changes) => changes.length === 0 ? empty('No changes found.') : table('changes', 'Changes', columns, changes);

/** Renders the page. */
export function changesView() {
  const words = filter.trim().toLowerCase();
  const matches = (change) => `${change.kind} ${change.name} ${change.author} ${change.stack ?? ''}`.toLowerCase().includes(words);
  return {
    title: 'Changes',
    content: [
      heading({ title: 'Changes', words: 'The last 500 changes to services, nodes, networks, secrets, configs, volumes and the cluster, and the sandboxes that operators removed.' }),
      h('div', { class: 'toolbar' }, h('input', {
        type: 'search', class: 'grow', placeholder: 'Filter by name, author or stack', 'aria-label': 'Filter changes', value: filter,
        oninput: (event) => {
          filter = event.target.value;
          refresh();
        },
      })),
      h('div', { class: 'panel' }, loaded(polled('changes'), (changes) => changeTable(changes.filter(matches)))),
    ],
  };
}
