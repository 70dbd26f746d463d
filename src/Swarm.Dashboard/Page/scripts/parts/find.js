// SPDX-License-Identifier: Apache-2.0
// Searches job kinds, schedules, jobs, keys, sandboxes, nodes, stacks, services and tasks by partial name or ID. Pressing / focuses the box.

import { app } from '../app.js';
import { details, fromLeader } from '../details.js';
import { h } from '../dom.js';
import { byName, count } from '../format.js';
import { nameOf } from '../model/jobs.js';
import { sandboxKind } from '../model/states.js';
import { findStacks } from '../model/summary.js';
import { refresh } from '../refresh.js';
import { to, withQuery } from '../router.js';

const maxResults = 12;
// The leader stops searching here.
const maxWorkMatches = 1_000;
const minQueryLength = 2;

// A job id has a kind of up to 63 characters, a colon, and a key of up to 256.
const maxText = 320;

// Debounce typing, because each search makes the leader scan every ID.
const typingDelay = 250;

const view = { text: '', sent: '', timer: 0, searches: 0, selected: 0, isOpen: false, opensFirst: false };

/** Renders the search box and results. */
export function searchBox() {
  const words = view.text.trim().toLowerCase();
  const remote = view.isOpen ? searchLeader() : { results: [] };
  const all = view.isOpen ? [...remote.results.filter(isExact), ...find(words), ...remote.results.filter((result) => !isExact(result))] : [];
  const results = all.slice(0, maxResults);
  const more = all.length - results.length + (remote.unlisted ?? 0);
  const selected = Math.min(view.selected, results.length - 1);
  const open = (result) => {
    change({ text: '', isOpen: false });
    location.hash = result.address;
  };

  // The user pressed Enter before the results arrived.
  if (view.opensFirst && !remote.isWaiting) {
    view.opensFirst = false;
    if (results.length > 0) open(results[0]);
  }
  return h('div', { class: 'find', role: 'search' },
    h('input', {
      type: 'search', id: 'find', role: 'combobox', autocomplete: 'off', spellcheck: 'false', placeholder: 'Search…',
      maxlength: maxText, 'aria-label': 'Search by name or ID', 'aria-expanded': String(results.length > 0), 'aria-controls': 'found',
      'aria-autocomplete': 'list', 'aria-activedescendant': results.length > 0 ? `found-${selected}` : null, 'aria-keyshortcuts': '/',
      value: view.text,
      oninput: (event) => type(event.target.value),
      onblur: () => change({ isOpen: false }),
      onkeydown: (event) => {
        const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
        if (step && results.length > 0) {
          event.preventDefault();
          change({ selected: (selected + step + results.length) % results.length });
        } else if (event.key === 'Enter' && selected <= 0 && searchLeader().isWaiting) {
          change({ opensFirst: true });
        } else if (event.key === 'Enter' && results[selected]) {
          open(results[selected]);
          event.target.blur();
        } else if (event.key === 'Escape') {
          change({ text: '', isOpen: false });
        }
      },
    }),
    h('ul', { id: 'found', role: 'listbox', 'aria-label': 'Results', hidden: results.length === 0 }, results.map((result, i) => h('li', {
      key: result.address, id: `found-${i}`, role: 'option', 'aria-selected': String(i === selected),
      // Keep focus in the box until the click fires.
      onpointerdown: (event) => event.preventDefault(), onclick: () => open(result),
    }, h('bdi', null, result.name), h('span', { class: 'muted small' }, result.kind))),
    more > 0 && h('li', { key: 'more', class: 'more muted small', role: 'option', 'aria-disabled': 'true' },
      `${remote.isCapped ? 'At least ' : ''}${count(more, 'more match', 'more matches')}. Keep typing to narrow the search.`)),
    h('p', { class: 'nothing', role: 'status', hidden: !view.isOpen || words.length < minQueryLength || results.length > 0 },
      remote.isWaiting ? 'Searching…' : remote.error ? `Could not search jobs, keys, schedules and sandboxes: ${remote.error.message}` : 'No results.'));
}

/** Focuses the search box when the user presses /. */
export function listenForSlash() {
  document.addEventListener('keydown', (event) => {
    if (event.key !== '/' || event.ctrlKey || event.altKey || event.metaKey || event.target.closest('input, textarea, select, .terminal, dialog')) return;
    event.preventDefault();
    document.getElementById('find').focus();
  });
}

function find(words) {
  if (words.length < minQueryLength) return [];
  const { cluster } = app;
  const matches = (type, kind, objects, name) => [...objects.values()]
    .map((object) => ({ address: to(type, object.id), kind, id: object.id, name: name(object) }))
    .filter((result) => result.name.toLowerCase().includes(words) || result.id.startsWith(words))
    .sort((a, b) => byName(a.name, b.name));
  const work = hasWork() ? fromLeader('work').data ?? [] : [];
  return [
    ...matches('work', 'job kind', work.filter(({ kind }) => kind === 'job'), (jobKind) => jobKind.name),
    ...matches('work', 'keys', work.filter(({ kind }) => kind !== 'job'), (other) => other.name),
    ...matches('services', 'service', cluster.services, (service) => service.name),
    ...matches('stacks', 'stack', findStacks(cluster), (stack) => stack.name),
    ...matches('nodes', 'node', cluster.nodes, (node) => node.name),
    ...matches('tasks', 'task', [...cluster.tasks.values()].filter((task) => !task.kind || task.id.startsWith(words)), (task) => cluster.nameOf(task)),
  ];
}

const hasWork = () => app.features.queues || app.features.keys;

const isExact = (result) => result.name === view.sent || result.jobId === view.sent;

function searchLeader() {
  const text = view.text.trim();
  const sources = [hasWork() && searchWork, app.features.sandboxes && searchSandboxes].filter(Boolean);
  if (sources.length === 0 || text === '') return { results: [] };
  if (app.cluster.problem) return { results: [], error: new Error('the leader cannot be reached.') };
  if (text !== view.sent) return { results: [], isWaiting: true };
  const all = sources.map((search) => search({ text, search: view.searches }));
  return {
    results: all.flatMap(({ results }) => results ?? []),
    unlisted: all.reduce((sum, { unlisted = 0 }) => sum + unlisted, 0),
    isCapped: all.some(({ isCapped }) => isCapped),
    error: all.find(({ error }) => error)?.error,
    isWaiting: all.some(({ results, error }) => !results && !error),
  };
}

function searchWork(query) {
  const { data, error } = details(withQuery('matches', query), '');
  const describe = ({ work, id }) => !work ? { address: to('schedules', id), kind: 'schedule' }
    : work.startsWith('job/') ? { address: to('job', work, id), kind: `${nameOf(work)} job`, jobId: `${nameOf(work)}:${id}` }
      : { address: to('work', work, id), kind: `${nameOf(work)} key` };
  return { results: data?.map((match) => ({ name: match.id, ...describe(match) })), isCapped: data?.length >= maxWorkMatches, error };
}

function searchSandboxes(query) {
  const { data, error } = details(withQuery('sandboxes/matches', query), '');
  const results = data?.rows.map((row) => ({ name: row.id, address: to('sandboxes', row.id), kind: `${sandboxKind(row)}, ${row.state}` }));
  return { results, unlisted: data?.total && data.total - data.rows.length, error };
}

function type(text) {
  clearTimeout(view.timer);
  const timer = setTimeout(() => change({ sent: text.trim(), searches: view.searches + 1 }), typingDelay);
  change({ text, sent: '', timer, selected: 0, isOpen: true, opensFirst: false });
}

function change(changes) {
  Object.assign(view, changes);
  refresh();
}
