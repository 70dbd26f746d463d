// SPDX-License-Identifier: Apache-2.0
import { app } from '../app.js';
import { h } from '../dom.js';
import { to } from '../router.js';

// A restart only increments a counter.
const restartSetting = 'task.force_update';
const actions = { rolledBack: 'rolled back' };

/** Shows the settings of a service. */
export const settingList = (settings) => h('dl', { class: 'changes' }, settings.map(({ name, label, value }) => [
  h('dt', { title: name }, label), h('dd', { class: 'mono' }, value || '(empty)'),
]));

/** Shows a diff of service settings. */
export const changeList = (changes) => h('dl', { class: 'changes' }, changes.map(({ name, label, before, after }) => [
  h('dt', { title: name }, label),
  h('dd', { class: 'mono' },
    before !== undefined && h('del', null, h('span', { class: 'hidden-text' }, 'before: '), before || '(empty)'),
    before !== undefined && after !== undefined && ' → ',
    after !== undefined && h('ins', null, h('span', { class: 'hidden-text' }, 'after: '), after || '(empty)')),
]));

/** Omits the restart counter. */
export const withoutRestart = (changes) => changes.filter((change) => change.name !== restartSetting);

/** Shows a user action ("changed service web"), linking to the object if it still exists. */
export function changeSummary({ action, kind, objectId, name, changes }) {
  const exists = app.cluster.services.has(objectId) || app.cluster.nodes.has(objectId);
  const verb = changes.length > 0 && withoutRestart(changes).length === 0 ? 'restarted' : actions[action] ?? action;
  const address = kind === 'service' ? to('services', objectId, 'history') : to('nodes', objectId);
  return [`${verb} ${kind} `, exists ? h('a', { href: address }, name) : name];
}
