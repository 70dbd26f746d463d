// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Scheduler;

namespace Swarm.Manager.Internal;

/// <summary>Reports the placement plugins of a manager, so that the leader can log a difference between managers. Thread-safe.</summary>
/// <remarks>The names are an engine label in the description of the manager's node, because all managers keep these labels.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PlacementPluginReport
{
    /// <summary>The engine label with the names of the plugins, separated by commas. Managers without plugins do not have it.</summary>
    internal const string Label = "swarm.ext.v1.placement-plugins";

    /// <summary>Adds the names of plugins to the engine labels of a node. Does nothing if there are no plugins.</summary>
    /// <param name="plugins">The plugins of the application, without the plugins of <see cref="PlacementPlugins.Default"/>.</param>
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
