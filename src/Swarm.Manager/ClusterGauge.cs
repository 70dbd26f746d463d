// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A metric that is computed from the committed state. Only the leader reports it, so sums across nodes are correct.</summary>
/// <param name="Name">The instrument name, such as <c>shop.notes</c>.</param>
/// <param name="Unit">The UCUM unit, such as <c>s</c> or <c>{note}</c>.</param>
/// <param name="Description">The instrument description.</param>
/// <param name="Observe">Called on the collector's thread. The node adds its own id and name to the tags.</param>
public sealed record ClusterGauge(string Name, string Unit, string Description, Func<IStoreReader, IEnumerable<Measurement<long>>> Observe);
