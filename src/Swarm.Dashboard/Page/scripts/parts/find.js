// SPDX-License-Identifier: Apache-2.0
// Finds nodes, stacks, services and tasks by a part of their name or id. The key / selects the field.

import { app } from '../app.js';
import { h } from '../dom.js';
import { byName } from '../format.js';
import { findStacks } from '../model/summary.js';
import { refresh } from '../refresh.js';
import { go } from '../router.js';

const maxResults = 12;
const minWords = 2;
const view = { text: '', selected: 0, isOpen: false };

/** Draws the field with its results. */
export function findField() {
  const words = view.text.trim().toLowerCase();
  const results = view.isOpen ? find(words) : [];
  const selected = Math.min(view.selected, results.length - 1);
  const open = (result) => {
    change({ text: '', isOpen: false });
    go(result.type, result.id);
  };
  return h('div', { class: 'find', role: 'search' },
    h('input', {
      type: 'search', id: 'find', role: 'combobox', autocomplete: 'off', spellcheck: 'false', placeholder: 'Find…',
      'aria-label': 'Find a service, stack, node or task', 'aria-expanded': String(results.length > 0), 'aria-controls': 'found',
      'aria-autocomplete': 'list', 'aria-activedescendant': results.length > 0 ? `found-${selected}` : null, 'aria-keyshortcuts': '/',
      value: view.text,
      oninput: (event) => change({ text: event.target.value, selected: 0, isOpen: true }),
      onblur: () => change({ isOpen: false }),
      onkeydown: (event) => {
        const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
        if (step && results.length > 0) {
          event.preventDefault();
          change({ selected: (selected + step + results.length) % results.length });
        } else if (event.key === 'Enter' && results[selected]) {
          open(results[selected]);
          event.target.blur();
        } else if (event.key === 'Escape') {
          change({ text: '', isOpen: false });
        }
      },
    }),
    h('ul', { id: 'found', role: 'listbox', 'aria-label': 'Results', hidden: results.length === 0 }, results.map((result, i) => h('li', {
      key: result.id, id: `found-${i}`, role: 'option', 'aria-selected': String(i === selected),
      // The field must keep the focus until the click has arrived.
      onpointerdown: (event) => event.preventDefault(), onclick: () => open(result),
    }, h('span', null, result.name), h('span', { class: 'muted small' }, result.kind)))),
    h('p', { class: 'nothing', role: 'status', hidden: !view.isOpen || words.length < minWords || results.length > 0 }, 'Nothing has this name.'));
}

/** Selects the field when the user presses /. */
export function listenForSlash() {
  document.addEventListener('keydown', (event) => {
    if (event.key !== '/' || event.ctrlKey || event.altKey || event.metaKey || event.target.closest('input, textarea, select, .terminal, dialog')) return;
    event.preventDefault();
    document.getElementById('find').focus();
  });
}

function find(words) {
  if (words.length < minWords) return [];
  const { cluster } = app;
  const matches = (type, kind, objects, nameOf) => [...objects.values()]
    .map((object) => ({ type, kind, id: object.id, name: nameOf(object) }))
    .filter((result) => result.name.toLowerCase().includes(words) || result.id.startsWith(words))
    .sort((a, b) => byName(a.name, b.name));
  return [
    ...matches('services', 'service', cluster.services, (service) => service.name),
    ...matches('stacks', 'stack', findStacks(cluster), (stack) => stack.name),
    ...matches('nodes', 'node', cluster.nodes, (node) => node.name),
    ...matches('tasks', 'task', cluster.tasks, (task) => cluster.nameOf(task)),
  ].slice(0, maxResults);
}

function change(changes) {
  Object.assign(view, changes);
  refresh();
}
