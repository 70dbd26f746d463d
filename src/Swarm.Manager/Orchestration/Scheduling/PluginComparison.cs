// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Internal;

namespace Swarm.Manager;

/// <summary>Compares the placement plugins that the managers report. See <see cref="ApplicationLabels"/>.</summary>
internal sealed class PluginComparison
{
    private readonly SortedDictionary<string, (string Name, string Plugins)> _managers = new(StringComparer.Ordinal);
    private bool _hasChanged;
    private string _reported = "";

    public void NodeChanged(Node node)
    {
        if (node.Role != NodeRole.Manager || node.Description?.Engine is not { } engine)
        {
            NodeRemoved(node.Id);
            return;
        }

        string plugins = engine.Labels.TryGetValue(ApplicationLabels.PlacementPluginsLabel, out string? names) ? names : "";
        (string Name, string Plugins) manager = (node.Description.Hostname, plugins);
        if (!_managers.TryGetValue(node.Id, out (string Name, string Plugins) known) || known != manager)
        {
            _managers[node.Id] = manager;
            _hasChanged = true;
        }
    }

    public void NodeRemoved(string nodeId) => _hasChanged |= _managers.Remove(nodeId);

    /// <summary>Returns a description of the plugin mismatch, or null if there is none or it has already been reported.</summary>
    public string? TakeDifference()
    {
        if (!_hasChanged)
        {
            return null;
        }

        _hasChanged = false;
        string difference = FindDifference();
        bool isNew = difference.Length > 0 && difference != _reported;
        _reported = difference;
        return isNew ? difference : null;
    }

    private string FindDifference()
    {
        string[] groups =
        [
            .. _managers
                .Values.GroupBy(static m => m.Plugins, static m => m.Name)
                .Select(static g => $"{string.Join(", ", g)}: {(g.Key.Length > 0 ? g.Key : "none")}"),
        ];
        return groups.Length < 2
            ? ""
            : $"the managers have different placement plugins ({string.Join("; ", groups)}); register the same plugins on all managers";
    }
}
