// SPDX-License-Identifier: Apache-2.0
// The home page: what is running, what needs attention, the cluster map and the past day.

import { app } from '../app.js';
import { fromLeader } from '../details.js';
import { h } from '../dom.js';
import { byName, count, list } from '../format.js';
import { findNotices, healthOf, severityOf, summarize } from '../model/summary.js';
import { progressText } from '../model/states.js';
import { empty, heading, progressBar, taskCount } from '../parts/basics.js';
import { notices } from '../parts/notices.js';
import { overview } from '../parts/overview.js';
import { highlight, picture } from '../parts/picture.js';
import { refresh } from '../refresh.js';
import { to } from '../router.js';

const view = { service: '', filter: '', order: 'name' };

const orders = {
  name: ['Sort by name', (a, b) => byName(a.name, b.name)],
  tasks: ['Sort by task count', (a, b) => app.cluster.tasksOn(b.id).length - app.cluster.tasksOn(a.id).length || byName(a.name, b.name)],
  cpus: ['Sort by CPU usage', (a, b) => use(b, 'cpus') - use(a, 'cpus') || byName(a.name, b.name)],
  memory: ['Sort by memory usage', (a, b) => use(b, 'memoryBytes') - use(a, 'memoryBytes') || byName(a.name, b.name)],
};

/** Renders the page. */
export function clusterView() {
  const { cluster } = app;
  const services = [...cluster.services.values()].sort(bySeverity);
  const selected = cluster.services.get(view.service);
  highlight(selected ? view.service : '');
  return {
    title: 'Cluster',
    content: [
      heading({ title: 'Cluster', words: summarize(cluster) }),
      notices(findNotices(cluster, app.features.queues || app.features.keys ? fromLeader('work') : {})),
      h('div', { class: 'cluster', key: 'cluster' },
        h('section', { class: 'panel services' },
          h('header', null, h('h2', null, 'Services')),
          h('p', { class: 'muted small' }, 'Select a service to see where its tasks run.'),
          services.length === 0 ? empty('No services.') : h('ul', { class: 'service-list' }, services.map(serviceItem))),
        h('div', null,
          h('section', { 'aria-labelledby': 'nodes-title' }, h('h2', { id: 'nodes-title', class: 'hidden-text' }, 'Nodes'), nodes(services, selected)),
          overview())),
    ],
  };
}

function serviceItem(service) {
  const isSelected = view.service === service.id;
  return h('li', { key: service.id }, h('button', {
    type: 'button', 'aria-pressed': String(isSelected), title: service.name, onclick: () => change({ service: isSelected ? '' : service.id }),
  }, h('span', { class: 'name' }, service.name), taskCount(service), progressBar(service)));
}

function nodes(services, selected) {
  const words = view.filter.trim().toLowerCase();
  const all = [...app.cluster.nodes.values()];
  const shown = (words ? all.filter((node) => `${node.name} ${node.labels ?? ''} ${node.address ?? ''}`.toLowerCase().includes(words)) : all)
    .sort(orders[view.order][1]);
  return [
    h('div', { class: 'toolbar' },
      h('input', {
        type: 'search', class: 'grow', placeholder: 'Filter by name, label or address', 'aria-label': 'Filter nodes by name, label or address',
        value: view.filter, oninput: (event) => change({ filter: event.target.value }),
      }),
      h('select', { 'aria-label': 'Sort nodes', value: view.order, onchange: (event) => change({ order: event.target.value }) },
        Object.entries(orders).map(([value, [title]]) => h('option', { value }, title))),
      h('select', {
        class: 'only-narrow', 'aria-label': 'Highlight tasks by service', value: view.service,
        onchange: (event) => change({ service: event.target.value }),
      }, h('option', { value: '' }, 'All services'), services.map((service) => h('option', { key: service.id, value: service.id }, service.name))),
      legend()),
    selected && h('p', { class: 'selection', role: 'status' },
      h('a', { href: to('services', selected.id) }, selected.name), `: ${progressText(selected)} on ${places(selected)}. `,
      h('button', { type: 'button', class: 'plain', onclick: () => change({ service: '' }) }, 'Show all tasks')),
    shown.length === 0 ? empty('No nodes match the filter.') : picture(app.cluster, shown),
  ];
}

const legend = () => h('span', { class: 'legend' },
  [['good', 'running'], ['busy', 'starting or waiting'], ['bad', 'failed'], ['idle', 'stopping or completed']]
    .map(([kind, text]) => h('span', { class: `state ${kind}` }, text)),
  app.cluster.hasUsage && h('span', null, 'bars: CPU, memory'));

function places(service) {
  const names = [...new Set(app.cluster.tasksOf(service.id).filter((task) => task.node).map((task) => task.node))]
    .map((id) => app.cluster.nodes.get(id)?.name ?? id).sort(byName);
  return names.length > 0 && names.length <= 3 ? list(names) : count(names.length, 'node');
}

const bySeverity = (a, b) => severityOf(healthOf(app.cluster, a)) - severityOf(healthOf(app.cluster, b)) || byName(a.name, b.name);

function use(node, value) {
  const total = value === 'cpus' ? node.cpus : node.memoryBytes;
  return total > 0 ? (app.cluster.usageOf(node.id)?.[value] ?? 0) / total : 0;
}

function change(changes) {
  Object.assign(view, changes);
  refresh();
}
