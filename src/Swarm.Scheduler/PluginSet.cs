// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>An immutable set of placement plugins, grouped by role.</summary>
internal sealed class PluginSet
{
    private const int DescribedFilterIndex = 1;
    private const int MaxReasonLength = 500;

    // Sentinel rejection reason for a filter that threw. Never displayed.
    private const string ThrewSentinel = "\0";

    private readonly Action<string, ClusterTask, Exception>? _onError;
    private readonly IFilterPlugin[] _filters;
    private readonly bool[] _isFilterIsolated;
    private readonly IReservePlugin[] _reserves;
    private readonly IScorePlugin[] _spreadScores;
    private readonly IScorePlugin[] _binPackScores;

    public PluginSet(IReadOnlyList<IPlacementPlugin> plugins, Action<string, ClusterTask, Exception>? onError = null)
    {
        _onError = onError;
        _filters =
        [
            new ReadyFilter(),
            new DescribedFilter(),
            .. plugins.OfType<IFilterPlugin>(),
            new VolumeLockFilter(),
            new PriorityFilter(),
        ];
        _isFilterIsolated = Array.ConvertAll(_filters, IsIsolated);
        _reserves = [.. plugins.OfType<IReservePlugin>()];
        _binPackScores = [.. plugins.OfType<IScorePlugin>().Where(static p => p is not SpreadScorePlugin)];
        _spreadScores = [.. plugins.OfType<IScorePlugin>().Where(static p => p is not BinPackPlugin)];
        if (Array.TrueForAll(_spreadScores, static p => p is SpreadScorePlugin))
        {
            // Skip scoring, since candidates already arrive in spread order.
            _spreadScores = [];
        }

        ObjectHints = _filters
            .SelectMany(static f => PluginProperties.Of(f).Hints.Where(static h => h.Objects is not null).Select(h => (Plugin: f, Hint: h)))
            .ToLookup(static h => h.Hint.Objects!);
        FiltersConstraints = Array.Exists(_filters, static f => f is ConstraintFilter);
    }

    /// <summary>Gets whether placement constraints are enforced.</summary>
    public bool FiltersConstraints { get; }

    /// <summary>Gets the hints for non-node objects and their plugins, keyed by object type.</summary>
    public ILookup<Type, (IFilterPlugin Plugin, QueueingHint Hint)> ObjectHints { get; }

    /// <summary>Finds the first filter that rejects a node.</summary>
    /// <returns>The rejection reason, or null if the node passes all filters.</returns>
    public string? Filter(PlacementContext context, NodeInfo node, out int filter)
    {
        filter = 0;
        try
        {
            return RunFilters(context, node, ref filter);
        }
        catch (Exception e) when (TryReport(_filters[filter], context.Task, e))
        {
            return ThrewSentinel;
        }
    }

    private string? RunFilters(PlacementContext context, NodeInfo node, ref int filter)
    {
        bool isUnknown = false;
        for (filter = 0; filter < _filters.Length; filter++)
        {
            string? reason = _isFilterIsolated[filter]
                ? Truncate(_filters[filter].Filter(context.Isolated, node.Isolate()))
                : _filters[filter].Filter(context, node);
            if (reason is not null)
            {
                if (!DescribedFilter.IsUnknown(context, node, _filters[filter]))
                {
                    return reason;
                }

                isUnknown = true;
            }
        }

        filter = DescribedFilterIndex;
        return isUnknown ? "" : null;
    }

    /// <summary>Gets the last filter that any node has reached. One without a description passes through all of them.</summary>
    public int GetLastFilter(Rejections rejections) =>
        rejections.Counts.Select(c => c.Filter == DescribedFilterIndex ? _filters.Length - 1 : c.Filter).DefaultIfEmpty().Max();

    /// <summary>Gets whether the first filters treat two tasks alike.</summary>
    public bool HaveSameNeeds(PlacementContext a, PlacementContext b, int lastFilter)
    {
        for (int i = 0; i <= lastFilter; i++)
        {
            if (_filters[i] is not ISharedFilter filter || !filter.HaveSameNeeds(a, b))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Gets the score plugins, or an empty array if strategy order alone determines the best node.</summary>
    public IScorePlugin[] ScoresFor(bool isBinPacked) => isBinPacked ? _binPackScores : _spreadScores;

    /// <summary>Gets a plugin's unweighted score. A score is only a preference, so a handled exception counts as 0.</summary>
    public int Score(IScorePlugin plugin, PlacementContext context, NodeInfo node)
    {
        try
        {
            int score = IsIsolated(plugin) ? plugin.Score(context.Isolated, node.Isolate()) : plugin.Score(context, node);
            return score is >= 0 and <= IScorePlugin.MaxScore
                ? score
                : throw new InvalidOperationException(
                    $"the placement plugin {NameOf(plugin)} returned the score {score}: return a number from 0 to {IScorePlugin.MaxScore}"
                );
        }
        catch (Exception e) when (TryReport(plugin, context.Task, e))
        {
            return 0;
        }
    }

    /// <summary>Evaluates a hint. A handled exception counts as true, because a needless retry is harmless.</summary>
    public bool CanUnblock(IFilterPlugin plugin, QueueingHint hint, TaskGroup group, IStoreObject? old, IStoreObject? now)
    {
        try
        {
            return group.CanBeRejectedBy(NameOf(plugin)) && hint.CanUnblock(group.First!, old, now, IsIsolated(plugin));
        }
        catch (Exception e) when (TryReport(plugin, group.First!, e))
        {
            return true;
        }
    }

    /// <summary>Collects a task's reservations. If there is a <paramref name="failure"/>, the task must not get this node.</summary>
    public IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node, out PlacementFailure? failure)
    {
        failure = null;
        List<GenericResource>? reservations = null;
        foreach (IReservePlugin plugin in _reserves)
        {
            try
            {
                IReadOnlyList<GenericResource> more = IsIsolated(plugin)
                    ? plugin.Reserve(context.Isolated, node.Isolate())
                    : plugin.Reserve(context, node);
                if (more is null)
                {
                    throw NullReservation(plugin);
                }

                for (int i = 0; i < more.Count; i++)
                {
                    (reservations ??= []).Add(more[i] ?? throw NullReservation(plugin));
                }
            }
            catch (Exception e) when (TryReport(plugin, context.Task, e))
            {
                failure = new PlacementFailure([CountError(plugin, nodes: 1)], NodeChangeKinds.All);
                return [];
            }
        }

        return reservations ?? (IReadOnlyList<GenericResource>)[];
    }

    /// <summary>Explains why no node is suitable for a task.</summary>
    public PlacementFailure Explain(PlacementContext context, Rejections rejections, bool areNodesConnecting = false)
    {
        var counts = new List<FailureCount>();
        NodeChangeKinds remedies = NodeChangeKinds.None;
        foreach ((int number, string reason, int nodes) in rejections.Counts)
        {
            IFilterPlugin filter = _filters[number];
            if (reason == ThrewSentinel)
            {
                counts.Add(CountError(filter, nodes));
                remedies = NodeChangeKinds.All;
                continue;
            }

            counts.Add(
                new FailureCount
                {
                    Plugin = NameOf(filter),
                    Reason = ReasonOf(filter),
                    Nodes = nodes,
                    Text = Explain(filter, context, reason, nodes),
                    NodeMessage = filter is PluginFilter ? PluginFilter.AddMissing(context, reason) : reason,
                }
            );
            foreach (QueueingHint hint in PluginProperties.Of(filter).Hints)
            {
                remedies |= hint.NodeChanges;
            }
        }

        bool dependsOnLoad = (remedies & NodeChangeKinds.Load) != NodeChangeKinds.None;
        return new PlacementFailure(counts, dependsOnLoad ? remedies | NodeChangeKinds.Load : remedies, areNodesConnecting);
    }

    private string Explain(IFilterPlugin filter, PlacementContext context, string reason, int nodes)
    {
        try
        {
            return IsIsolated(filter) ? Truncate(filter.Explain(context.Isolated, reason, nodes)) : filter.Explain(context, reason, nodes);
        }
        catch (Exception e) when (TryReport(filter, context.Task, e))
        {
            return Rejections.Describe(reason, nodes);
        }
    }

    // Returns false if the exception should propagate.
    private bool TryReport(IPlacementPlugin plugin, ClusterTask task, Exception error)
    {
        if (!IsIsolated(plugin))
        {
            return false;
        }

        _onError(NameOf(plugin), task, error);
        return true;
    }

    // On a manager, an application's plugins get copies, so that a stray assignment cannot change the cluster state.
    [MemberNotNullWhen(true, nameof(_onError))]
    private bool IsIsolated(IPlacementPlugin plugin) => _onError is not null && plugin.GetType().Assembly != typeof(PluginSet).Assembly;

    // Reasons are stored in the task's status, which must fit in a log entry.
    [return: NotNullIfNotNull(nameof(reason))]
    private static string? Truncate(string? reason) => reason is null ? null : UntrustedText.Truncate(reason, MaxReasonLength);

    private static string NameOf(IPlacementPlugin plugin) => PluginProperties.Of(plugin).Name;

    private static InvalidOperationException NullReservation(IReservePlugin plugin) =>
        new($"the placement plugin {NameOf(plugin)} returned a null reservation: return an empty list if the task needs none");

    // The exception's message stays out of the task's status: if it varied, each retry would rewrite all pending tasks.
    private static FailureCount CountError(IPlacementPlugin plugin, int nodes)
    {
        string text = $"placement plugin '{NameOf(plugin)}' failed";
        return new FailureCount
        {
            Plugin = NameOf(plugin),
            Reason = PlacementReason.PluginFailed,
            Nodes = nodes,
            Text = text,
            NodeMessage = text,
        };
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
            ClusterVolumeFilter or VolumeLockFilter => PlacementReason.VolumeNotAvailable,
            _ => PlacementReason.Other,
        };
}

/// <summary>Validates placement plugins so that configuration mistakes surface at startup.</summary>
internal static class PluginRules
{
    private const int MaxName = 63;

    /// <summary>Returns the first validation error, or null if the plugins are valid.</summary>
    public static string? FindError(IReadOnlyList<IPlacementPlugin> plugins)
    {
        HashSet<string> names = ["ready", "described", PriorityFilter.PluginName];
        foreach (IPlacementPlugin plugin in plugins)
        {
            if (plugin is null)
            {
                return "the list contains null; remove it or replace it with a plugin";
            }

            string type = plugin.GetType().Name;
            PluginProperties properties = PluginProperties.Of(plugin);
            if (!IsName(properties.Name))
            {
                return $"plugin {type} has the invalid name \"{properties.Name}\"; use 1 to {MaxName} lowercase letters, digits and hyphens";
            }

            if (!names.Add(properties.Name))
            {
                return $"the name \"{properties.Name}\" of plugin {type} is already used by another plugin; give each plugin a unique name";
            }

            if (plugin is not (IFilterPlugin or IScorePlugin or IReservePlugin))
            {
                return $"the plugin {type} has no effect; implement IFilterPlugin, IScorePlugin or IReservePlugin";
            }

            if (properties.Weight is < 1 or > IScorePlugin.MaxWeight)
            {
                return $"plugin {type} has the invalid weight {properties.Weight}; use a weight from 1 to {IScorePlugin.MaxWeight}";
            }
        }

        return null;
    }

    private static bool IsName(string? name) =>
        !string.IsNullOrEmpty(name)
        && name.Length <= MaxName
        && name.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');
}
