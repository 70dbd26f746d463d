// SPDX-License-Identifier: Apache-2.0
// Small shared components.

import { h } from '../dom.js';
import { ago, byName, bytes, count, dateTime, number, percent, processors, span } from '../format.js';
import { isBatchJob, progressText } from '../model/states.js';
import { to } from '../router.js';

const maxNames = 4;

/** Shows a state with its color and shape. */
export const stateOf = ({ kind, text }) => h('span', { class: `state ${kind}` }, text);

/** Shows a short label. */
export const badge = (text, kind = '') => h('span', { class: `badge ${kind}` }, text);

/** Shows a relative time. */
export const when = (time) => time ? h('time', { datetime: time, title: dateTime(time) }, ago(time)) : null;

/** Shows how long something has lasted. */
export const elapsedTime = (time) => time ? h('time', { datetime: time, title: dateTime(time) }, `for ${span(Date.now() - new Date(time))}`) : null;

/** Shows name/value pairs, skipping empty values. */
export const facts = (pairs) => h('dl', { class: 'facts' },
  pairs.filter(([, value]) => value || value === 0).map(([name, value]) => [h('dt', null, name), h('dd', null, value)]));

/** Shows the page header: breadcrumb, title, status text and actions. */
export const heading = ({ path, title, words, actions }) => h('div', { class: 'heading' },
  h('div', { class: 'words' },
    path && h('p', { class: 'path' }, h('a', { href: path.address }, path.title)),
    h('h1', { tabindex: '-1' }, title),
    words && h('p', null, words)),
  actions && h('div', { class: 'actions' }, actions));

/** Shows links to a page's sections. */
export const subtabs = (label, address, selected, tabs) => h('nav', { class: 'subtabs', 'aria-label': label },
  tabs.filter(Boolean).map(([name, title]) => h('a', {
    key: name, href: name ? to(...address, name) : to(...address), 'aria-current': name === selected ? 'page' : null,
  }, title)));

/** Shows a fraction as a bar. */
export const meter = (part, title) => h('span', { class: 'meter', 'aria-hidden': 'true', title },
  h('span', { class: part > 0.95 ? 'full' : part > 0.8 ? 'high' : null, style: { '--part': `${Math.min(100, part * 100).toFixed(1)}%` } }));

/** Shows a service's running tasks as a bar. During an update, updated tasks get a stronger color. */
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

/** Shows CPU usage for a node or service. `total` is the node's CPU count. */
export const cpuUsage = (usage, total) => usage && measure(usage.cpus, total, processors(usage.cpus), 'CPU');

/** Shows memory usage for a node or service. `total` is the node's memory. */
export const memoryUsage = (usage, total) => usage && measure(usage.memoryBytes, total, bytes(usage.memoryBytes), 'memory');

function measure(value, total, text, name) {
  if (!total) return h('span', { class: 'number nowrap' }, text);
  const part = value / total;
  return h('span', { class: 'measure' }, meter(part, `${percent(part)} of total ${name}`), h('span', { class: 'number nowrap' }, text));
}

/** Lists the host names and the published ports of services. */
export const addresses = (services) =>
  [...new Set(['hosts', 'ports'].flatMap((kind) => services.flatMap((service) => service[kind]?.split(', ') ?? [])))].join(', ');

/** Shows an empty-list placeholder. */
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

/** Shows a request's data, its error, or a loading message. */
export const loaded = ({ data, error }, show) => error ? h('p', { class: 'error' }, error.message) : data ? show(data) : empty('Loading…');
