// SPDX-License-Identifier: Apache-2.0
// Small parts that many pages use.

import { h } from '../dom.js';
import { ago, byName, bytes, count, dateTime, number, percent, processors, span } from '../format.js';
import { isBatchJob, progressText } from '../model/states.js';
import { to } from '../router.js';

const maxNames = 4;

/** Shows a state with its colour and form. */
export const stateOf = ({ kind, text }) => h('span', { class: `state ${kind}` }, text);

/** Shows a short remark. */
export const badge = (text, kind = '') => h('span', { class: `badge ${kind}` }, text);

/** Shows how long ago a time was. */
export const when = (time) => time ? h('time', { datetime: time, title: dateTime(time) }, ago(time)) : null;

/** Shows how long something has lasted. */
export const lasting = (time) => time ? h('time', { datetime: time, title: dateTime(time) }, `for ${span(Date.now() - new Date(time))}`) : null;

/** Shows names and values. Leaves out empty values. */
export const facts = (pairs) => h('dl', { class: 'facts' },
  pairs.filter(([, value]) => value || value === 0).map(([name, value]) => [h('dt', null, name), h('dd', null, value)]));

/** Shows the top of a page: where it belongs, its title, its state in words and its actions. */
export const heading = ({ path, title, words, actions }) => h('div', { class: 'heading' },
  h('div', { class: 'words' },
    path && h('p', { class: 'path' }, h('a', { href: path.address }, path.title)),
    h('h1', { tabindex: '-1' }, title),
    words && h('p', null, words)),
  actions && h('div', { class: 'actions' }, actions));

/** Shows links to the parts of a page. */
export const subtabs = (label, address, selected, tabs) => h('nav', { class: 'subtabs', 'aria-label': label },
  tabs.filter(Boolean).map(([name, title]) => h('a', {
    key: name, href: name ? to(...address, name) : to(...address), 'aria-current': name === selected ? 'page' : null,
  }, title)));

/** Shows a part of an amount as a bar. */
export const meter = (part, title) => h('span', { class: 'meter', 'aria-hidden': 'true', title },
  h('span', { class: part > 0.95 ? 'full' : part > 0.8 ? 'high' : null, style: { '--part': `${Math.min(100, part * 100).toFixed(1)}%` } }));

/** Shows the running tasks of a service as a bar. During an update, the tasks with the new settings have a stronger colour. */
export function progressBar(service) {
  const total = Math.max(service.desired, service.running, 1);
  const parts = isBatchJob(service) ? [['good', service.updated], ['old', service.running]]
    : service.isUpdating ? [[null, service.updated], ['old', service.running - service.updated]]
      : [['good', service.running]];
  return h('span', { class: 'progress', 'aria-hidden': 'true' },
    parts.map(([kind, value]) => h('span', { class: kind, style: { '--part': `${(value / total * 100).toFixed(1)}%` } })));
}

/** Shows the number of running and desired tasks: 3 / 5. */
export const taskCount = (service) => h('span', { class: 'number nowrap' },
  h('span', { 'aria-hidden': 'true' }, service.isSleeping ? 'on demand' : `${number(isBatchJob(service) ? service.updated : service.running)} / ${number(service.desired)}`),
  h('span', { class: 'hidden-text' }, progressText(service)));

/** Shows the use of processors by a node or service. `total` is the number of processors of the node. */
export const cpuUse = (usage, total) => usage && measure(usage.cpus, total, processors(usage.cpus), 'CPUs');

/** Shows the use of memory by a node or service. `total` is the memory of the node. */
export const memoryUse = (usage, total) => usage && measure(usage.memoryBytes, total, bytes(usage.memoryBytes), 'memory');

function measure(value, total, text, name) {
  if (!total) return h('span', { class: 'number nowrap' }, text);
  const part = value / total;
  return h('span', { class: 'measure' }, meter(part, `${percent(part)} of the ${name}`), h('span', { class: 'number nowrap' }, text));
}

/** Lists the host names and the published ports of services. */
export const addresses = (services) =>
  [...new Set(['hosts', 'ports'].flatMap((kind) => services.flatMap((service) => service[kind]?.split(', ') ?? [])))].join(', ');

/** Shows a text instead of an empty list. */
export const empty = (...text) => h('p', { class: 'empty' }, text);

/** Shows a panel with a title. */
export const panel = (title, ...content) => h('section', { class: 'panel' }, title && h('header', null, h('h2', null, title)), content);

/** Shows links to objects: "node-1, node-2, node-3 and 47 other nodes". */
export function names(objects, noun, addressOf) {
  const shown = objects.length <= maxNames ? objects.length : maxNames - 1;
  const parts = [...objects].sort((a, b) => byName(a.name, b.name)).slice(0, shown).map((object) => h('a', { href: addressOf(object) }, object.name));
  if (shown < objects.length) parts.push(count(objects.length - shown, `other ${noun}`));
  return parts.map((part, i) => [i === 0 ? '' : i === parts.length - 1 ? ' and ' : ', ', part]);
}

/** Shows the data of a request, its error, or that it has not arrived yet. */
export const loaded = ({ data, error }, show) => error ? h('p', { class: 'error' }, error.message) : data ? show(data) : empty('Loading…');
