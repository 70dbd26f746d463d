// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Scheduler;

namespace Swarm.Manager.Internal;

/// <summary>Reports a manager's placement plugins so that the leader can log mismatches between managers. Thread-safe.</summary>
/// <remarks>Plugin names are stored as an engine label in the node description, because every manager preserves those labels.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PlacementPluginReport
{
    /// <summary>The engine label that holds the comma-separated plugin names. Omitted on managers with no plugins.</summary>
    internal const string Label = "swarm.ext.v1.placement-plugins";

    /// <summary>Adds plugin names to a node's engine labels. Does nothing if there are no plugins.</summary>
    /// <param name="plugins">The application's plugins, excluding those in <see cref="PlacementPlugins.Default"/>.</param>
    /// <param name="engineLabels">The engine labels that the node reports.</param>
    public static void AddTo(IDictionary<string, string> engineLabels, IReadOnlyCollection<IPlacementPlugin> plugins)
    {
        ArgumentNullException.ThrowIfNull(engineLabels);
        ArgumentNullException.ThrowIfNull(plugins);
        if (plugins.Count > 0)
        {
            engineLabels[Label] = string.Join(',', plugins.Select(static p => p.Name).Order(StringComparer.Ordinal));
        }
    }
}
