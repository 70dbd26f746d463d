// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The latest load reports from each node for one service. Stale values are treated as unknown. Not thread-safe.</summary>
internal sealed class LoadTable
{
    private const int MaxErrorLength = 300;

    // Idle processes still use some CPU. Usage up to this fraction of the target counts as idle.
    private const double IdleFraction = 0.1;

    // CPU usage during startup doesn't reflect load. Matches the default for Kubernetes'
    // --horizontal-pod-autoscaler-initial-readiness-delay.
    private static readonly TimeSpan StartupGracePeriod = TimeSpan.FromSeconds(30);

    // Nodes report every 5 s.
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(15);

    // A DOWN node's kernel may still be forwarding connections, but a dead node must not block scale-to-zero forever.
    private static readonly TimeSpan DownGracePeriod = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan DownGracePeriodWithConnections = TimeSpan.FromHours(1);

    private readonly HashSet<string> _nodesWithConnections = new(StringComparer.Ordinal);
    private Dictionary<string, DateTimeOffset> _downSince = new(StringComparer.Ordinal);

    // Keyed by source plus task or node ID.
    private readonly SortedDictionary<string, (LoadValue Value, DateTimeOffset At)> _values = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, (ServiceTraffic Traffic, ulong Version, DateTimeOffset At)> _traffic = new(
        StringComparer.Ordinal
    );

    // Updated incrementally on reports and node changes, and rebuilt only when the version changes.
    private SilentNodes? _silent;
    private SilentNodes? _silentForVersion;

    // Cached, and reset to null whenever a DOWN node changes.
    private DateTimeOffset? _lostClientsUntil;

    /// <summary>Stores a node's report, ignoring sources the service doesn't use and data the node couldn't legitimately have.</summary>
    /// <returns>The traffic that was accepted, or null.</returns>
    public ServiceTraffic? Add(
        string nodeId,
        ServiceLoad load,
        ServiceSpec spec,
        ScalingSettings settings,
        IStoreReader state,
        DateTimeOffset now
    )
    {
        if (state.Get<Node>(nodeId) is not { } node)
        {
            return null;
        }

        ServiceTraffic? traffic = load.Traffic is null || CanHaveClients(node, spec) ? load.Traffic : new ServiceTraffic();
        if (traffic is not null)
        {
            _traffic[nodeId] = (traffic, load.TargetsVersion, now);
            SetReported(nodeId, load.TargetsVersion);
            bool hasChanged = traffic.OpenConnections > 0 ? _nodesWithConnections.Add(nodeId) : _nodesWithConnections.Remove(nodeId);
            if (hasChanged && _downSince.ContainsKey(nodeId))
            {
                _lostClientsUntil = null;
            }
        }

        foreach (LoadValue value in load.Values.Where(v => settings.Targets.Any(t => t.Source == v.Source)))
        {
            if (
                value.TaskId.Length == 0
                    ? CanKnowTotals(node, load.ServiceId, spec, settings, state)
                    : state.Get<ClusterTask>(value.TaskId) is { } task && task.NodeId == nodeId && task.ServiceId == load.ServiceId
            )
            {
                string error;
                if (value.Error.Length > 0)
                {
                    error = value.Error[..Math.Min(value.Error.Length, MaxErrorLength)].ReplaceLineEndings(" ");
                }
                else if (double.IsFinite(value.Value) && value.Value >= 0)
                {
                    error = "";
                }
                else
                {
                    error = FormattableString.Invariant($"its value is {value.Value}, but must be a non-negative number");
                }

                _values[$"{value.Source} {(value.TaskId.Length > 0 ? value.TaskId : nodeId)}"] = (value.WithError(error), now);
            }
        }

        return traffic;
    }

    /// <summary>Handles a node being added, removed, or going up or down.</summary>
    public void OnNodeChanged(string nodeId, NodeSets nodes)
    {
        SetReported(nodeId, _traffic.TryGetValue(nodeId, out var last) ? last.Version : null);
        if (nodes.Down.Contains(nodeId) || _downSince.Remove(nodeId))
        {
            _lostClientsUntil = null;
        }

        if (!nodes.Up.Contains(nodeId) && !nodes.Down.Contains(nodeId))
        {
            _nodesWithConnections.Remove(nodeId);
        }
    }

    /// <summary>
    /// Determines whether a DOWN node may still have clients of the service. Its grace period starts when this method first sees it DOWN.
    /// </summary>
    public bool HasLostClients(NodeSets nodes, DateTimeOffset now)
    {
        if (_lostClientsUntil is null)
        {
            _downSince = nodes.Down.ToDictionary(static id => id, id => _downSince.GetValueOrDefault(id, now), StringComparer.Ordinal);
            IEnumerable<DateTimeOffset> ends = _downSince.Select(d =>
                d.Value + (_nodesWithConnections.Contains(d.Key) ? DownGracePeriodWithConnections : DownGracePeriod)
            );
            _lostClientsUntil = ends.DefaultIfEmpty().Max();
        }

        return now < _lostClientsUntil;
    }

    /// <summary>Discards stale reports.</summary>
    public void Expire(DateTimeOffset now)
    {
        foreach (var expired in _values.Where(v => now - v.Value.At > MaxAge).ToList())
        {
            _values.Remove(expired.Key);
        }

        foreach (string nodeId in _traffic.Where(t => now - t.Value.At > MaxAge).Select(static t => t.Key).ToList())
        {
            _traffic.Remove(nodeId);
            SetReported(nodeId, null);
        }
    }

    /// <summary>
    /// Gets the IDs of nodes that can route clients to the service but haven't reported their traffic. Do not modify the set.
    /// </summary>
    /// <param name="nodes">The current node states.</param>
    /// <param name="version">The targets version that nodes must have applied, or null to accept any version.</param>
    public SortedSet<string> FindSilent(NodeSets nodes, ulong? version = null)
    {
        if (version is null)
        {
            _silent = Refresh(_silent, nodes, null);
            return _silent.Ids;
        }

        _silentForVersion = Refresh(_silentForVersion, nodes, version);
        return _silentForVersion.Ids;
    }

    /// <summary>Gets the load for a target.</summary>
    /// <param name="settings">The service's scaling settings.</param>
    /// <param name="running">The service's running tasks.</param>
    /// <param name="silentNodes">The number of nodes that have not reported their connections.</param>
    /// <returns>The load, and the first error reported for a missing value.</returns>
    public (SourceLoad Load, string? Error) Read(
        ScalingTarget target,
        ScalingSettings settings,
        IReadOnlyList<ClusterTask> running,
        int silentNodes,
        DateTimeOffset now
    )
    {
        if (target.Source == ScalingTarget.Connections)
        {
            return (
                new SourceLoad(
                    target,
                    _traffic.Values.Sum(static t => (double)t.Traffic.OpenConnections),
                    _traffic.Count,
                    silentNodes,
                    true
                ),
                null
            );
        }

        if (target.Metric is not null && !settings.HasEndpointInTasks)
        {
            // Every node reads the same service-wide metric, such as a queue length, so one value is enough.
            LoadValue[] all = [.. _values.Values.Select(static v => v.Value).Where(v => v.Source == target.Source && v.TaskId.Length == 0)];
            double[] totals = [.. all.Where(static v => v.Error.Length == 0).Select(static v => v.Value)];
            return (
                new SourceLoad(target, totals.DefaultIfEmpty().Max(), totals.Length, 0, true),
                totals.Length > 0 ? null : all.FirstOrDefault()?.Error
            );
        }

        double sum = 0;
        int measured = 0;
        int starting = 0;
        string? error = null;
        foreach (ClusterTask task in running)
        {
            LoadValue? value = _values.TryGetValue($"{target.Source} {task.Id}", out var last) ? last.Value : null;
            if (target.Source == ScalingTarget.Cpu && (now - task.StatusAt()).Duration() < StartupGracePeriod)
            {
                starting++;
            }
            else if (value is { Error.Length: 0 } && GetUnit(target, task) is > 0 and var unit)
            {
                sum = sum + (value.Value / unit);
                measured = measured + 1;
            }
            else if (value is { Error.Length: > 0 })
            {
                error ??= value.Error;
            }
        }

        return (new SourceLoad(target, sum, measured, running.Count - measured, false) { Starting = starting }, error);
    }

    /// <summary>Gets the slots whose tasks are serving clients or doing work. Memory usage indicates neither and is ignored.</summary>
    public ulong[] FindBusySlots(ScalingSettings settings, IEnumerable<ClusterTask> running)
    {
        HashSet<string> withClients = [.. _traffic.Values.SelectMany(static t => t.Traffic.BusyTaskIds)];
        return
        [
            .. running
                .Where(task => withClients.Contains(task.Id) || settings.Targets.Any(t => HasWork(t, task)))
                .Select(static t => t.Slot),
        ];
    }

    private bool HasWork(ScalingTarget target, ClusterTask task) =>
        target.Source != ScalingTarget.Memory
        && _values.TryGetValue($"{target.Source} {task.Id}", out var last)
        && last.Value.Error.Length == 0
        && last.Value.Value > (target.Source == ScalingTarget.Cpu ? IdleFraction * target.Value * GetUnit(target, task) : 0);

    private SilentNodes Refresh(SilentNodes? known, NodeSets nodes, ulong? version)
    {
        if (known is not null && known.Version == version)
        {
            return known;
        }

        var silent = new SilentNodes(nodes, version);
        foreach (string nodeId in nodes.Up)
        {
            silent.SetReported(nodeId, _traffic.TryGetValue(nodeId, out var last) ? last.Version : null);
        }

        return silent;
    }

    private void SetReported(string nodeId, ulong? version)
    {
        _silent?.SetReported(nodeId, version);
        _silentForVersion?.SetReported(nodeId, version);
    }

    private static bool CanHaveClients(Node node, ServiceSpec spec)
    {
        if (node.Attachments.Any(a => spec.Task.Networks.Any(n => n.Target == a.Network?.Id)))
        {
            return true;
        }

        if (node.IsReservedWorker())
        {
            return NetworkUsers.NeedsIngress(spec.Endpoint) && node.Attachments.Any(static a => a.Network?.IsIngress() == true);
        }

        // Published ports and gateways can receive clients on any other node.
        return NetworkUsers.NeedsIngress(spec.Endpoint) || ScalingSettings.HasGateway(spec);
    }

    // Only managers scrape a metrics URL. Without one, the value comes from the application. A worker can claim to host any application, so
    // trust it only if the stored spec confirms that the service is application-declared, or if the worker runs one of its tasks.
    private static bool CanKnowTotals(Node node, string serviceId, ServiceSpec spec, ScalingSettings settings, IStoreReader state)
    {
        if (node.Role == NodeRole.Manager)
        {
            return true;
        }

        if (settings.MetricsEndpoint.Length > 0 || spec.Task?.Generic?.Kind != RuntimeNames.InProcess)
        {
            return false;
        }

        bool declaresService =
            !node.IsReservedWorker()
            && spec.Annotations.Labels.ContainsKey(ScaledReplicas.DeclarationLabel)
            && node.Description?.Engine?.Labels.ContainsKey(ApplicationLabels.ServicePrefix + spec.Annotations.Name) == true;
        return declaresService || state.TasksByServiceAndNode(serviceId, node.Id).Any(static t => t.DesiredState <= TaskState.Running);
    }

    // Gets the divisor that converts a raw measurement to the target's unit. Reservations can differ between tasks during an update.
    private static double GetUnit(ScalingTarget target, ClusterTask task)
    {
        ResourceRequirements? resources = task.Spec?.Resources;
        if (!target.IsPercent)
        {
            return 1;
        }

        if (target.Source == ScalingTarget.Cpu)
        {
            return Choose(resources?.Reservations?.NanoCpus, resources?.Limits?.NanoCpus, 1e9) / 1e9 / 100;
        }

        return Choose(resources?.Reservations?.MemoryBytes, resources?.Limits?.MemoryBytes, 0) / 100;

        static double Choose(long? reserved, long? limit, double otherwise)
        {
            if (reserved > 0)
            {
                return reserved.Value;
            }

            return limit > 0 ? limit.Value : otherwise;
        }
    }

    private sealed class SilentNodes(NodeSets nodes, ulong? version)
    {
        public ulong? Version { get; } = version;

        public SortedSet<string> Ids { get; } = new(StringComparer.Ordinal);

        // The version is null if the node hasn't reported.
        public void SetReported(string nodeId, ulong? reported) =>
            _ = nodes.Up.Contains(nodeId) && (reported is null || (Version ?? reported) != reported) ? Ids.Add(nodeId) : Ids.Remove(nodeId);
    }
}
