// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Orchestration;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The latest reports of the nodes about one service. Old values count as unknown. Not thread-safe.</summary>
internal sealed class LoadTable
{
    private const int MaxErrorLength = 300;

    // Nodes report every 5 s.
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(15);

    // The kernel of a DOWN node can still forward connections. But a dead node must not keep a service forever.
    private static readonly TimeSpan DownTime = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan DownTimeWithConnections = TimeSpan.FromHours(1);

    private readonly HashSet<string> _nodesWithConnections = new(StringComparer.Ordinal);
    private Dictionary<string, DateTimeOffset> _downSince = new(StringComparer.Ordinal);

    // The key is the source, and the task or the node.
    private readonly SortedDictionary<string, (LoadValue Value, DateTimeOffset At)> _values = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, (ServiceTraffic Traffic, ulong Version, DateTimeOffset At)> _traffic = new(StringComparer.Ordinal);

    /// <summary>Stores the report of a node. Ignores sources that the service does not use, and everything that this node cannot know.</summary>
    /// <returns>The traffic that was accepted, or null.</returns>
    public ServiceTraffic? Add(string nodeId, ServiceLoad load, ServiceSpec spec, ScalingSettings settings, IStoreReader state, DateTimeOffset now)
    {
        if (state.Get<Node>(nodeId) is not { } node)
        {
            return null;
        }

        ServiceTraffic? traffic = load.Traffic is null || CanHaveClients(node, spec) ? load.Traffic : new ServiceTraffic();
        if (traffic is not null)
        {
            _traffic[nodeId] = (traffic, load.TargetsVersion, now);
            _ = traffic.OpenConnections > 0 ? _nodesWithConnections.Add(nodeId) : _nodesWithConnections.Remove(nodeId);
        }

        foreach (LoadValue value in load.Values.Where(v => settings.Targets.Any(t => t.Source == v.Source)))
        {
            if (value.TaskId.Length == 0 ? CanKnowTotals(node, load.ServiceId, spec, settings, state)
                : state.Get<ClusterTask>(value.TaskId) is { } task && task.NodeId == nodeId && task.ServiceId == load.ServiceId)
            {
                string error = value.Error.Length > 0 ? value.Error[..Math.Min(value.Error.Length, MaxErrorLength)].ReplaceLineEndings(" ")
                    : double.IsFinite(value.Value) && value.Value >= 0 ? ""
                    : FormattableString.Invariant($"its value is {value.Value}, but must be a number from 0");
                _values[$"{value.Source} {(value.TaskId.Length > 0 ? value.TaskId : nodeId)}"] = (value.WithError(error), now);
            }
        }

        return traffic;
    }

    /// <summary>Gets whether a DOWN node can still have clients of the service. Its time starts with the first call that finds it DOWN.</summary>
    public bool HasLostClients(IStoreReader state, DateTimeOffset now)
    {
        _nodesWithConnections.RemoveWhere(id => state.Get<Node>(id) is null);
        _downSince = state.All<Node>().Where(static n => n.Status?.State == NodeStatus.Types.State.Down)
            .ToDictionary(static n => n.Id, n => _downSince.GetValueOrDefault(n.Id, now), StringComparer.Ordinal);
        return _downSince.Any(down => now - down.Value < (_nodesWithConnections.Contains(down.Key) ? DownTimeWithConnections : DownTime));
    }

    /// <summary>Deletes the reports that are too old.</summary>
    public void Expire(DateTimeOffset now)
    {
        _values.Where(v => now - v.Value.At > MaxAge).ToList().ForEach(v => _values.Remove(v.Key));
        _traffic.Where(t => now - t.Value.At > MaxAge).ToList().ForEach(t => _traffic.Remove(t.Key));
    }

    /// <summary>Gets the nodes that can send clients to the service, but have not reported them.</summary>
    /// <param name="state">The state.</param>
    /// <param name="version">The version of the targets that the nodes must have applied. Null for any version.</param>
    public IEnumerable<Node> FindSilent(IStoreReader state, ulong? version = null) => state.All<Node>().Where(node =>
        node.Status?.State != NodeStatus.Types.State.Down && !(_traffic.TryGetValue(node.Id, out var last) && (version ?? last.Version) == last.Version));

    /// <summary>Gets the load for a target.</summary>
    /// <param name="target">The target.</param>
    /// <param name="settings">The settings of the service.</param>
    /// <param name="running">The running tasks of the service.</param>
    /// <param name="silentNodes">The number of nodes that have not reported their connections.</param>
    /// <returns>The load, and the first error that a node has reported for a missing value.</returns>
    public (SourceLoad Load, string? Error) Read(ScalingTarget target, ScalingSettings settings, IReadOnlyList<ClusterTask> running, int silentNodes)
    {
        if (target.Source == ScalingTarget.Connections)
        {
            return (new SourceLoad(target, _traffic.Values.Sum(static t => (double)t.Traffic.OpenConnections), _traffic.Count, silentNodes, true), null);
        }

        if (target.Metric is not null && !settings.HasPageInTasks)
        {
            // All nodes read the same queue, so one value is sufficient.
            LoadValue[] all = [.. _values.Values.Select(static v => v.Value).Where(v => v.Source == target.Source && v.TaskId.Length == 0)];
            double[] totals = [.. all.Where(static v => v.Error.Length == 0).Select(static v => v.Value)];
            return (new SourceLoad(target, totals.DefaultIfEmpty().Max(), totals.Length, 0, true), totals.Length > 0 ? null : all.FirstOrDefault()?.Error);
        }

        (double sum, int measured) = (0, 0);
        string? error = null;
        foreach (ClusterTask task in running)
        {
            LoadValue? value = _values.TryGetValue($"{target.Source} {task.Id}", out var last) ? last.Value : null;
            if (value is { Error.Length: 0 } && GetUnit(target, task) is > 0 and var unit)
            {
                (sum, measured) = (sum + (value.Value / unit), measured + 1);
            }
            else if (value is { Error.Length: > 0 })
            {
                error ??= value.Error;
            }
        }

        return (new SourceLoad(target, sum, measured, running.Count - measured, false), error);
    }

    // Each node can have published ports or a gateway.
    private static bool CanHaveClients(Node node, ServiceSpec spec) => NetworkUsers.NeedsIngress(spec.Endpoint) || ScalingSettings.HasGateway(spec)
        || node.Attachments.Any(a => spec.Task.Networks.Any(n => n.Target == a.Network?.Id));

    // Only managers read a URL. Without a page, the value comes from the program of the service.
    private static bool CanKnowTotals(Node node, string serviceId, ServiceSpec spec, ScalingSettings settings, IStoreReader state) =>
        node.Role == NodeRole.Manager || (settings.MetricsPage.Length == 0
            && (node.Description?.Engine?.Labels.ContainsKey(ProgramLabels.ServicePrefix + spec.Annotations.Name) == true
                || state.TasksByService(serviceId).Any(t => t.NodeId == node.Id && t.DesiredState <= TaskState.Running)));

    // Gets the measured amount for a value of 1. During an update, tasks can have different reservations.
    private static double GetUnit(ScalingTarget target, ClusterTask task)
    {
        ResourceRequirements? resources = task.Spec?.Resources;
        return !target.IsPercent ? 1
            : target.Source == ScalingTarget.Cpu ? Choose(resources?.Reservations?.NanoCpus, resources?.Limits?.NanoCpus, 1e9) / 1e9 / 100
            : Choose(resources?.Reservations?.MemoryBytes, resources?.Limits?.MemoryBytes, 0) / 100;

        static double Choose(long? reserved, long? limit, double otherwise) => reserved > 0 ? reserved.Value : limit > 0 ? limit.Value : otherwise;
    }
}
