// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Scheduler;

namespace Swarm.Manager.Internal;

/// <summary>The engine labels that a node uses to report the service versions and placement plugins of its application.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ApplicationLabels
{
    /// <summary>
    /// The label prefix, which is followed by the service name. The label's value is the version. Tasks whose code is part of the host
    /// application have a placement constraint on this label.
    /// </summary>
    public const string ServicePrefix = "swarm.ext.v1.service.";

    /// <summary>The placement constraint prefix, which is followed by the service name, <c>==</c> and the version.</summary>
    public const string ConstraintPrefix = "engine.labels." + ServicePrefix;

    /// <summary>
    /// The label that holds a manager's comma-separated plugin names, so that the leader can log mismatches between managers. Omitted on
    /// managers with no plugins.
    /// </summary>
    internal const string PlacementPluginsLabel = "swarm.ext.v1.placement-plugins";

    /// <summary>Adds plugin names to a node's engine labels. Does nothing if there are no plugins.</summary>
    /// <param name="engineLabels">The engine labels that the node reports.</param>
    /// <param name="plugins">The application's plugins, excluding those in <see cref="PlacementPlugins.Default"/>.</param>
    public static void AddPlacementPlugins(IDictionary<string, string> engineLabels, IReadOnlyCollection<IPlacementPlugin> plugins)
    {
        ArgumentNullException.ThrowIfNull(engineLabels);
        ArgumentNullException.ThrowIfNull(plugins);
        if (plugins.Count > 0)
        {
            engineLabels[PlacementPluginsLabel] = string.Join(',', plugins.Select(static p => p.Name).Order(StringComparer.Ordinal));
        }
    }
}
