// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>The placement plugins of a scheduler, sorted by what they do. Immutable.</summary>
internal sealed class PluginSet
{
    private const int Described = 1;

    private readonly IFilterPlugin[] _filters;
    private readonly IReservePlugin[] _reserves;
    private readonly IScorePlugin[] _spreadScores;
    private readonly IScorePlugin[] _binPackScores;

    public PluginSet(IReadOnlyList<IPlacementPlugin> plugins)
    {
        _filters = [new ReadyFilter(), new DescribedFilter(), .. plugins.OfType<IFilterPlugin>()];
        _reserves = [.. plugins.OfType<IReservePlugin>()];
        _binPackScores = [.. plugins.OfType<IScorePlugin>().Where(static p => p is not SpreadScorePlugin)];
        _spreadScores = [.. plugins.OfType<IScorePlugin>().Where(static p => p is not BinPackPlugin)];
        if (Array.TrueForAll(_spreadScores, static p => p is SpreadScorePlugin))
        {
            // The nodes already have the order of these scores.
            _spreadScores = [];
        }

        ObjectHints = _filters
            .SelectMany(static f => f.QueueingHints.Where(static h => h.Objects is not null).Select(h => (Plugin: f.Name, Hint: h)))
            .ToLookup(static h => h.Hint.Objects!);
        FiltersConstraints = Array.Exists(_filters, static f => f is ConstraintFilter);
    }

    /// <summary>Whether all nodes must meet the constraints of their tasks.</summary>
    public bool FiltersConstraints { get; }

    /// <summary>The hints about objects other than nodes, with the name of their plugin, by the type of the object.</summary>
    public ILookup<Type, (string Plugin, QueueingHint Hint)> ObjectHints { get; }

    /// <summary>Finds the first filter that rejects a node.</summary>
    /// <returns>The reason. Null if all filters accept the node.</returns>
    public string? Filter(PlacementContext context, NodeInfo node, out int filter)
    {
        bool isUnknown = false;
        for (filter = 0; filter < _filters.Length; filter++)
        {
            if (_filters[filter].Filter(context, node) is { } reason)
            {
                if (!DescribedFilter.IsUnknown(context, node, _filters[filter]))
                {
                    return reason;
                }

                isUnknown = true;
            }
        }

        filter = Described;
        return isUnknown ? "" : null;
    }

    /// <summary>Gets the plugins that rate the nodes. Empty if the first node in the order of the strategy is the best.</summary>
    public IScorePlugin[] ScoresFor(bool isBinPacked) => isBinPacked ? _binPackScores : _spreadScores;

    public IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node)
    {
        List<GenericResource>? reservations = null;
        foreach (IReservePlugin plugin in _reserves)
        {
            if (plugin.Reserve(context, node) is { Count: > 0 } more)
            {
                (reservations ??= []).AddRange(more);
            }
        }

        return reservations ?? (IReadOnlyList<GenericResource>)[];
    }

    /// <summary>Explains why no node is suitable for a task.</summary>
    public PlacementFailure Explain(PlacementContext context, Rejections rejections)
    {
        var counts = new List<FailureCount>();
        NodeChangeKinds remedies = NodeChangeKinds.None;
        foreach ((int number, string reason, int nodes) in rejections.Counts)
        {
            IFilterPlugin filter = _filters[number];
            counts.Add(
                new FailureCount
                {
                    Plugin = filter.Name,
                    Reason = ReasonOf(filter),
                    Nodes = nodes,
                    Text = filter.Explain(context, reason, nodes),
                    NodeText = filter is PluginFilter ? PluginFilter.AddMissing(context, reason) : reason,
                }
            );
            foreach (QueueingHint hint in filter.QueueingHints)
            {
                remedies |= hint.NodeChanges;
            }
        }

        bool dependsOnLoad = (remedies & NodeChangeKinds.Load) != NodeChangeKinds.None;
        return new PlacementFailure(counts, dependsOnLoad ? remedies | NodeChangeKinds.Load : remedies);
    }

    private static PlacementReason ReasonOf(IFilterPlugin filter) =>
        filter switch
        {
            ReadyFilter => PlacementReason.NodeNotReady,
            DescribedFilter => PlacementReason.NodeNotDescribed,
            ResourceFilter => PlacementReason.InsufficientResources,
            PluginFilter => PlacementReason.MissingPlugin,
            ConstraintFilter => PlacementReason.ConstraintNotMet,
            PlatformFilter => PlacementReason.UnsupportedPlatform,
            HostPortFilter => PlacementReason.HostPortInUse,
            MaxReplicasFilter => PlacementReason.MaxReplicasReached,
            NetworkReachFilter => PlacementReason.NetworkNotReachable,
            ClusterVolumeFilter => PlacementReason.VolumeNotAvailable,
            _ => PlacementReason.Other,
        };
}

/// <summary>Checks a list of placement plugins, so that a mistake in an application is found when it starts.</summary>
internal static class PluginRules
{
    private const int MaxName = 63;

    /// <summary>Gets the first error in a list of plugins. Null if there is none.</summary>
    public static string? FindError(IReadOnlyList<IPlacementPlugin> plugins)
    {
        HashSet<string> names = ["ready", "described"];
        foreach (IPlacementPlugin plugin in plugins)
        {
            string type = plugin.GetType().Name;
            if (!IsName(plugin.Name))
            {
                return $"the plugin {type} has the name \"{plugin.Name}\"; use 1 to {MaxName} lower-case letters, digits and hyphens";
            }

            if (!names.Add(plugin.Name))
            {
                return $"another plugin already has the name \"{plugin.Name}\" of {type}; give each plugin a different name";
            }

            if (plugin is not (IFilterPlugin or IScorePlugin or IReservePlugin))
            {
                return $"the plugin {type} has no effect; implement IFilterPlugin, IScorePlugin or IReservePlugin";
            }

            if (plugin is IScorePlugin { Weight: < 1 or > IScorePlugin.MaxWeight } score)
            {
                return $"the plugin {type} has the weight {score.Weight}; use a weight from 1 to {IScorePlugin.MaxWeight}";
            }
        }

        return null;
    }

    private static bool IsName(string? name) =>
        name is { Length: > 0 and <= MaxName } && name.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');
}
