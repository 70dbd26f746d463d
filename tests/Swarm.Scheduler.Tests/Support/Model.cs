// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Tests;

/// <summary>
/// A naive placement model that rechecks every node and task for each placement. It shares no code with the classes under test, except for
/// parsing a single constraint.
/// </summary>
internal sealed class Model(IEnumerable<Node> nodes, IEnumerable<ClusterTask> tasks, DateTimeOffset now)
{
    private readonly List<Node> _nodes = [.. nodes];
    private readonly List<ClusterTask> _tasks = [.. tasks];

    /// <summary>The filters in order, each with its message for a single node.</summary>
    private static readonly string[] Reasons =
    [
        "not available for new tasks",
        "insufficient resources",
        "missing plugin",
        "scheduling constraints not satisfied",
        "unsupported platform",
        "host-mode port already in use",
        "max replicas per node limit exceed",
    ];

    public IReadOnlyList<ClusterTask> Tasks => _tasks;

    public void Change(Node node)
    {
        _nodes.RemoveAll(n => n.Id == node.Id);
        _nodes.Add(node);
    }

    /// <summary>Places tasks one at a time. Returns "task node reservations" or "task: reasons" for each.</summary>
    public List<string> Place(IReadOnlyList<ClusterTask> group)
    {
        var log = new List<string>();
        foreach (ClusterTask task in group)
        {
            List<Node> fitting = [.. _nodes.Where(n => FirstRejection(task, n) < 0)];
            if (fitting.Count == 0)
            {
                log.Add($"{task.Id}: {Explain(task)}");
                continue;
            }

            string[] labels = [.. task.Spec.Placement.Preferences.Select(p => p.Spread.SpreadDescriptor)];
            Node best = Best(task, labels, _nodes, fitting);
            ClusterTask placed = task.Clone();
            placed.NodeId = best.Id;
            placed.Status.State = TaskState.Assigned;
            placed.AssignedGenericResources.AddRange(Reservations(task, best));
            _tasks.Add(placed);
            log.Add($"{task.Id} {best.Id} {string.Join(",", placed.AssignedGenericResources)}");
        }

        return log;
    }

    public int FirstRejection(ClusterTask task, Node node)
    {
        bool[] rejections =
        [
            node.Status.State != NodeStatus.Types.State.Ready || node.Spec.Availability != NodeSpec.Types.Availability.Active,
            !HasResources(task, node),
            !HasPlugins(task, node),
            !task.Spec.Placement.Constraints.All(c => ConstraintExpression.Parse(c).Matches(node)),
            task.Spec.Placement.Platforms.Count > 0 && !task.Spec.Placement.Platforms.Any(p => p.Os == node.Description.Platform?.Os),
            HostPorts(task).Intersect(HoldersOn(node).SelectMany(HostPorts)).Any(),
            task.Spec.Placement.MaxReplicas > 0
                && (ulong)ActiveOn(node).Count(t => t.ServiceId == task.ServiceId) >= task.Spec.Placement.MaxReplicas,
        ];
        return Array.IndexOf(rejections, true);
    }

    public string Explain(ClusterTask task)
    {
        IEnumerable<string> reasons = _nodes
            .GroupBy(n => FirstRejection(task, n))
            .OrderByDescending(g => g.Count())
            .ThenBy(g => g.Key)
            .Select(g => (g.Key, Nodes: g.Count() == 1 ? "1 node" : g.Count() + " nodes"))
            .Select(r =>
                r.Key == 0 ? r.Nodes + " " + Reasons[0] : Reasons[r.Key] + " on " + r.Nodes + (r.Key == 2 ? ": " + Missing(task) : "")
            );
        string all = string.Join("; ", reasons);
        return all.Length == 0 ? "no suitable node" : $"no suitable node ({all})";
    }

    private static string Missing(ClusterTask task) =>
        string.Join(
            " or ",
            task.Networks.Select(n => "no network driver " + n.Network.DriverState.Name)
                .Append("no executor for runtime " + (task.Spec.Generic?.Kind ?? "docker"))
        );

    private Node Best(ClusterTask task, ReadOnlySpan<string> labels, List<Node> all, List<Node> fitting)
    {
        if (labels.IsEmpty)
        {
            return fitting
                .OrderBy(n => Failures(task, n))
                .ThenBy(n => ActiveOn(n).Count(t => t.ServiceId == task.ServiceId))
                .ThenBy(n => ActiveOn(n).Count())
                .ThenBy(n => n.Id, StringComparer.Ordinal)
                .First();
        }

        string label = labels[0]["node.labels.".Length..];
        string Branch(Node node) => node.Spec.Annotations.Labels.TryGetValue(label, out string? value) ? value : "";
        string branch = fitting
            .Select(Branch)
            .Distinct()
            .OrderBy(b => all.Where(n => Branch(n) == b && KeepsTasks(n)).Sum(n => ActiveOn(n).Count(t => t.ServiceId == task.ServiceId)))
            .ThenBy(b => b, StringComparer.Ordinal)
            .First();
        return Best(task, labels[1..], [.. all.Where(n => Branch(n) == branch)], [.. fitting.Where(n => Branch(n) == branch)]);
    }

    private static bool KeepsTasks(Node node) =>
        node.Status.State != NodeStatus.Types.State.Down && node.Spec.Availability != NodeSpec.Types.Availability.Drain;

    private IEnumerable<ClusterTask> HoldersOn(Node node) =>
        _tasks.Where(t => t.NodeId == node.Id && t.Status.State >= TaskState.Assigned && t.Status.State <= TaskState.Running);

    private IEnumerable<ClusterTask> ActiveOn(Node node) => HoldersOn(node).Where(t => t.DesiredState <= TaskState.Complete);

    private int Failures(ClusterTask task, Node node)
    {
        int count = _tasks.Count(t =>
            t.NodeId == node.Id
            && t.ServiceId == task.ServiceId
            && t.SpecVersion.Equals(task.SpecVersion)
            && t.Status.State is TaskState.Failed or TaskState.Rejected
            && t.NodeId == node.Id
            && t.ServiceId == task.ServiceId
            && t.SpecVersion.Equals(task.SpecVersion)
            && now - t.Status.Timestamp.ToDateTimeOffset() < TimeSpan.FromMinutes(5)
        );
        return count < 5 ? 0 : count;
    }

    private bool HasResources(ClusterTask task, Node node)
    {
        if (task.Spec.Resources?.Reservations is not { } desired)
        {
            return true;
        }

        bool cpu =
            desired.NanoCpus <= 0
            || Sum(HoldersOn(node), t => t.Spec.Resources?.Reservations?.NanoCpus) + desired.NanoCpus
                <= node.Description.Resources.NanoCpus;
        bool memory =
            desired.MemoryBytes <= 0
            || Sum(HoldersOn(node), t => t.Spec.Resources?.Reservations?.MemoryBytes) + desired.MemoryBytes
                <= node.Description.Resources.MemoryBytes;
        return cpu && memory && desired.Generic.All(g => Free(node, g.DiscreteResourceSpec.Kind) >= g.DiscreteResourceSpec.Value);
    }

    private static long Sum(IEnumerable<ClusterTask> tasks, Func<ClusterTask, long?> amount) => tasks.Sum(t => Math.Max(0, amount(t) ?? 0));

    private List<string> FreeNames(Node node, string kind) =>
        [
            .. node
                .Description.Resources.Generic.Where(g => g.NamedResourceSpec?.Kind == kind)
                .Select(g => g.NamedResourceSpec.Value)
                .Except(
                    HoldersOn(node)
                        .SelectMany(t => t.AssignedGenericResources)
                        .Where(g => g.NamedResourceSpec?.Kind == kind)
                        .Select(g => g.NamedResourceSpec.Value)
                ),
        ];

    private long Free(Node node, string kind)
    {
        if (node.Description.Resources.Generic.Any(g => g.NamedResourceSpec?.Kind == kind))
        {
            return FreeNames(node, kind).Count;
        }

        long has = node
            .Description.Resources.Generic.Where(g => g.DiscreteResourceSpec?.Kind == kind)
            .Sum(g => g.DiscreteResourceSpec.Value);
        return has
            - HoldersOn(node)
                .SelectMany(t => t.AssignedGenericResources)
                .Where(g => g.DiscreteResourceSpec?.Kind == kind)
                .Sum(g => g.DiscreteResourceSpec.Value);
    }

    private IEnumerable<GenericResource> Reservations(ClusterTask task, Node node) =>
        (task.Spec.Resources?.Reservations?.Generic ?? [])
            .Select(g => g.DiscreteResourceSpec)
            .SelectMany(g =>
                node.Description.Resources.Generic.Any(n => n.NamedResourceSpec?.Kind == g.Kind)
                    ? FreeNames(node, g.Kind).Take((int)g.Value).Select(name => Make.Named(g.Kind, name))
                    : [Make.Discrete(g.Kind, g.Value)]
            );

    private static bool HasPlugins(ClusterTask task, Node node)
    {
        string[] runtimes = [.. node.Description.Engine.Plugins.Where(p => p.Type == "Runtime").Select(p => p.Name)];
        bool container = task.Spec.Generic is null;
        bool runs = container ? runtimes.Length == 0 || runtimes.Contains("docker") : runtimes.Contains(task.Spec.Generic!.Kind);
        return runs
            && task.Networks.All(n =>
                node.Description.Engine.Plugins.Any(p => p.Type == "Network" && p.Name == n.Network.DriverState.Name)
            );
    }

    private static IEnumerable<(PortConfig.Types.Protocol, uint)> HostPorts(ClusterTask task) =>
        (task.Endpoint?.Spec.Ports ?? [])
            .Where(p => p.PublishMode == PortConfig.Types.PublishMode.Host && p.PublishedPort > 0)
            .Select(p => (p.Protocol, p.PublishedPort));
}
