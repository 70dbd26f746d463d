// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Scheduler.Internal;

namespace Swarm.Client;

/// <summary>
/// Explains why nodes cannot run a task, using the scheduler's filters. Filters that need more than node and task state are skipped; their
/// reasons appear in the task status. Has no side effects. Not thread-safe.
/// </summary>
internal sealed class NodeExplainer
{
    private static readonly string[] _filters =
    [
        "resources",
        "plugins",
        "constraints",
        "platform",
        "host-ports",
        "max-replicas",
        "network-reach",
    ];

    private readonly TaskPlacer _placer;
    private readonly Node[] _nodes;

    public NodeExplainer(IEnumerable<Node> nodes, IEnumerable<ClusterTask> tasks, DateTimeOffset now)
    {
        _nodes = [.. nodes.OrderBy(NameText.Of, StringComparer.Ordinal).ThenBy(static n => n.Id, StringComparer.Ordinal)];
        IReadOnlyDictionary<string, string> replaced = _nodes.FindReplaced();
        Nodes = [.. _nodes.Where(n => !replaced.ContainsKey(n.Id))];
        var set = new NodeSet(
            new PlacementOptions
            {
                Plugins = [.. PlacementPlugins.Default.Where(static p => p is not IFilterPlugin || _filters.Contains(p.Name))],
            }
        );
        foreach (Node node in _nodes)
        {
            set.AddOrUpdateNode(node);
        }

        foreach (ClusterTask task in tasks)
        {
            set.AddOrUpdateTask(task, now);
        }

        _placer = new TaskPlacer(set);
    }

    /// <summary>Gets the nodes, ordered by name. Excludes obsolete entries for machines that have rejoined as new nodes.</summary>
    public IReadOnlyList<Node> Nodes { get; }

    /// <summary>Gets the name of a node.</summary>
    /// <returns>The name, or the ID if the node does not exist.</returns>
    public string NameOf(string id) => Find(id) is { } node ? NameText.Of(node) : id;

    /// <summary>Finds a node.</summary>
    /// <returns>The node, or null if it does not exist.</returns>
    public Node? Find(string id) => Array.Find(_nodes, n => n.Id == id);

    /// <summary>Gets the nodes that cannot run a task.</summary>
    /// <param name="task">The task. If it is already assigned to a node, only that node is checked.</param>
    /// <returns>The nodes with their reasons, ordered by name.</returns>
    public IReadOnlyList<IneligibleNode> Explain(ClusterTask task) =>
        [
            .. (task.NodeId.Length == 0 ? Nodes : _nodes.Where(n => n.Id == task.NodeId))
                .Select(n => Explain(task, n))
                .OfType<IneligibleNode>(),
        ];

    /// <summary>Finds the constraints that keep a task off the closest matching node.</summary>
    /// <returns>The unmet constraints, or an empty array if no node was rejected because of constraints.</returns>
    public string[] FindUnmetConstraints(ClusterTask task, IEnumerable<IneligibleNode> obstacles) =>
        obstacles
            .Where(static o => o.Reason == PlacementReason.ConstraintNotMet)
            .Select(o => GetUnmetConstraints(task, Find(o.NodeId)!))
            .Where(static missed => missed.Length > 0)
            .MinBy(static missed => missed.Length)
        ?? [];

    private IneligibleNode? Explain(ClusterTask task, Node node)
    {
        if (
            _placer.Check(task.WithNodeId(node.Id)).Failure is not { Counts: [FailureCount cause, ..] }
            || !_placer.Nodes.TryGetNode(node.Id, out NodeInfo? info)
        )
        {
            return null;
        }

        string text = cause.Reason switch
        {
            PlacementReason.NodeNotReady => DescribeState(node),
            PlacementReason.NodeNotDescribed => "has not reported its capabilities yet",
            PlacementReason.InsufficientResources => DescribeShortage(task, info),
            PlacementReason.ConstraintNotMet => DescribeConstraints(task, node),
            PlacementReason.HostPortInUse => DescribePorts(task, info),
            PlacementReason.MaxReplicasReached =>
                $"already has the maximum of {task.Spec.Placement.MaxReplicas.ToString(CultureInfo.InvariantCulture)} tasks of the service",
            PlacementReason.UnsupportedPlatform => DescribePlatform(task, node),
            PlacementReason.MissingPlugin when DescribePlugins(task, node) is { Length: > 0 } missing => missing,
            PlacementReason.MissingPlugin or PlacementReason.Other => cause.NodeMessage ?? cause.Text,
            _ => cause.Text,
        };
        bool meetsConstraints = GetUnmetConstraints(task, node).Length == 0 && !ReservedNodes.Excludes(node, task.Spec);
        if (!meetsConstraints && cause.Reason is PlacementReason.InsufficientResources or PlacementReason.MissingPlugin)
        {
            // The scheduler stops before checking constraints, but the user needs to fix both problems.
            text += "; " + DescribeConstraints(task, node);
        }

        return new IneligibleNode(node.Id, NameText.Of(node), cause.Reason, text)
        {
            IsOnlyUnavailable = cause.Reason == PlacementReason.NodeNotReady && meetsConstraints,
        };
    }

    private static string DescribeState(Node node)
    {
        NodeStatus.Types.State state = node.Status?.State ?? NodeStatus.Types.State.Unknown;
        string message = StatusText.WithoutTags(node.Status?.Message) is { Length: > 0 } reason ? $" ({reason})" : "";
        if (state != NodeStatus.Types.State.Ready)
        {
            return $"is {state.ToString().ToUpperInvariant()}{message}";
        }

        return node.Spec?.Availability switch
        {
            NodeSpec.Types.Availability.Pause => "is paused",
            NodeSpec.Types.Availability.Drain => "is drained",
            _ => $"takes no new tasks: {node.GetProblem().TrimEnd('.')}",
        };
    }

    private static string DescribeShortage(ClusterTask task, NodeInfo node)
    {
        Resources needed = task.Spec.Resources.Reservations;
        var texts = new List<string>();
        Compare("CPUs", needed.NanoCpus, node.FreeNanoCpus, Amounts.FormatCpus);
        Compare("of memory", needed.MemoryBytes, node.FreeMemoryBytes, Amounts.FormatBytes);
        IEnumerable<IGrouping<string, long>> amountsByKind = needed.Generic.GroupBy(
            static g => g.NamedResourceSpec?.Kind ?? g.DiscreteResourceSpec?.Kind ?? "",
            static g => g.DiscreteResourceSpec?.Value ?? 1
        );
        texts.AddRange(
            from resource in needed.Generic
            let named = resource.NamedResourceSpec
            where named is not null && !ResourceFilter.IsFree(node, named)
            select $"{named.Kind}={named.Value} is missing or in use"
        );
        foreach (IGrouping<string, long> kind in amountsByKind)
        {
            Compare(kind.Key, kind.Sum(), node.FreeGenericResource(kind.Key), static n => n.ToString(CultureInfo.InvariantCulture));
        }

        return string.Join("; ", texts);

        void Compare(string name, long amount, long free, Func<long, string> format)
        {
            if (amount > free)
            {
                texts.Add($"{format(amount)} {name} needed, {(free > 0 ? format(free) : "none")} free");
            }
        }
    }

    private static string DescribeConstraints(ClusterTask task, Node node)
    {
        if (ReservedNodes.Excludes(node, task.Spec))
        {
            return $"is {ReservedNodes.Describe(node)}";
        }

        string[] missed = GetUnmetConstraints(task, node);
        if (missed.Length > 0 && missed.All(static c => NodeCapabilities.DescribeUnmet(c) is not null))
        {
            return "cannot run the task: " + string.Join("; ", missed.Select(NodeCapabilities.DescribeUnmet));
        }

        string reason = missed.Any(static c => c.StartsWith("node.hostname", StringComparison.OrdinalIgnoreCase))
            ? node.GetHostnameProblem()
            : "";
        return $"does not meet {string.Join(" and ", missed)}{(reason.Length > 0 ? $": {reason}" : "")}";
    }

    private static string[] GetUnmetConstraints(ClusterTask task, Node node) =>
        [
            .. (task.Spec?.Placement?.Constraints ?? []).Where(c =>
                !ConstraintExpression.TryParse(c, out ConstraintExpression? constraint, out _) || !constraint.Matches(node)
            ),
        ];

    private static string DescribePorts(ClusterTask task, NodeInfo node)
    {
        IEnumerable<PortConfig> ports = task.Endpoint?.Ports is { Count: > 0 } allocated ? allocated : task.Endpoint?.Spec?.Ports ?? [];
        string[] taken =
        [
            .. ports
                .Where(p => p.PublishMode == PortConfig.Types.PublishMode.Host && node.IsHostPortTaken(p.Protocol, p.PublishedPort))
                .Select(static p => string.Create(CultureInfo.InvariantCulture, $"{p.PublishedPort}/{p.Protocol}").ToLowerInvariant()),
        ];
        return $"port {string.Join(" and ", taken)} is already in use";
    }

    // Returns an empty string if the missing plugin is neither a runtime nor the overlay driver.
    private static string DescribePlugins(ClusterTask task, Node node)
    {
        string runtime = RuntimeNames.Get(task.Spec);
        PluginDescription[] runtimes = [.. (node.Description?.Engine?.Plugins ?? []).Where(static p => p.Type == RuntimeNames.PluginType)];
        string[] missing =
        [
            runtimes.Length > 0 && runtimes.All(p => p.Name != runtime) ? $"no executor for runtime {runtime}" : "",
            DescribeNetworks(task, node),
        ];
        return string.Join("; ", missing.Where(static m => m.Length > 0));
    }

    // Returns an empty string if the node's networking is not the problem.
    private static string DescribeNetworks(ClusterTask task, Node node) =>
        task.Networks.Any(static a => a.Network?.GetDriver() == NetworkObjects.Overlay)
        && !node.HasNetworkDriver(NetworkObjects.Overlay)
        && node.Description?.Engine?.Labels.TryGetValue(NodeProblems.NetworkLabel, out string? reason) == true
            ? $"cannot connect tasks to networks: {reason.TrimEnd('.')}"
            : "";

    private static string DescribePlatform(ClusterTask task, Node node)
    {
        Platform actual = node.Description?.Platform ?? new Platform();
        string[] supported = [.. task.Spec.Placement.Platforms.Select(static p => $"{p.Os}/{p.Architecture}").Distinct()];
        return $"is {actual.Os}/{actual.Architecture}, but the image requires {string.Join(" or ", supported)}";
    }
}

/// <summary>Formats resource quantities for display.</summary>
internal static class Amounts
{
    private static readonly string[] _units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

    /// <summary>Formats billionths of a CPU as a CPU count, such as "1.5".</summary>
    public static string FormatCpus(long nanoCpus) => (nanoCpus / 1_000_000_000m).ToString("0.##", CultureInfo.InvariantCulture);

    /// <summary>Formats a number of bytes. Example: "3.5 GiB".</summary>
    public static string FormatBytes(long bytes)
    {
        decimal value = bytes;
        int unit = 0;
        for (; value >= 1024 && unit < _units.Length - 1; unit++)
        {
            value /= 1024;
        }

        return value.ToString("0.##", CultureInfo.InvariantCulture) + " " + _units[unit];
    }
}
