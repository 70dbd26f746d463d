// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Manager;

/// <summary>
/// A deterministic state machine that drives autoscaling. It tells nodes what to measure, feeds their reports to each service's
/// <see cref="Autoscaler"/>, and scales services to and from zero. State is scoped to one leadership term. Not thread-safe.
/// </summary>
/// <param name="read">Reads the committed state on demand, so task changes cost nothing between decisions.</param>
internal sealed class ScalingMachine(Func<IStoreReader> read) : ILeaderMachine
{
    /// <summary>
    /// The interval between scaling decisions, which is also how long nodes have to confirm that a service has no clients.
    /// </summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    // Debounces reporting and clearing problems, since metrics often go missing briefly, such as after startup.
    private static readonly TimeSpan ProblemDelay = TimeSpan.FromSeconds(15);

    // Long enough for every node to report its load once.
    private static readonly TimeSpan ReportTime = TimeSpan.FromSeconds(6);

    private readonly SortedDictionary<string, Entry> _services = new(StringComparer.Ordinal);
    private NodeSets _nodes = new();
    private ScaledServices? _published;
    private bool _isLeader;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Node, ObjectKind.Service];

    public DateTimeOffset? NextTimer { get; private set; }

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _isLeader = true;
        foreach (Node node in view.All<Node>())
        {
            _nodes.Set(node.Id, node);
        }

        foreach (Service service in view.All<Service>())
        {
            Track(service, now);
        }

        Publish(now);
    }

    public void StopLeading()
    {
        _isLeader = false;
        _published = null;
        NextTimer = null;
        _services.Clear();
        _nodes = new NodeSets();
        Outputs.Add(new ScaledServicesChange(null));
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        if (!_isLeader)
        {
            return;
        }

        bool hasChanged = false;
        foreach (StoreChange change in changes)
        {
            hasChanged |= change.Subject is Service;
            if (change.New is Service service)
            {
                Track(service, now);
            }
            else if (change.Old is Service removed)
            {
                _services.Remove(removed.Id);
            }
            else if (change.Subject is Node node && _nodes.Set(node.Id, change.New as Node))
            {
                foreach (Entry entry in _services.Values)
                {
                    entry.Loads.OnNodeChanged(node.Id, _nodes);
                }
            }
        }

        if (hasChanged)
        {
            Publish(now);
        }
    }

    public void OnTimer(DateTimeOffset now)
    {
        if (NextTimer <= now)
        {
            NextTimer = null;
            foreach (Entry entry in _services.Values.Where(static e => !e.IsWriting))
            {
                Decide(entry, read(), now);
            }

            Publish(now);
        }
    }

    /// <summary>Processes a node's load report.</summary>
    /// <exception cref="SwarmException">This manager is not the leader.</exception>
    public void Report(string nodeId, IEnumerable<ServiceLoad> loads, DateTimeOffset now)
    {
        IStoreReader state = _isLeader ? read() : throw LeaderErrors.NotLeader();
        bool hasChanged = false;
        foreach (ServiceLoad load in loads)
        {
            if (_services.TryGetValue(load.ServiceId, out Entry? entry))
            {
                ServiceTraffic? traffic = entry.Loads.Add(nodeId, load, entry.Service.Spec, entry.Settings, state, now);
                entry.WasUsed |= traffic is not null && (traffic.WasUsed || traffic.OpenConnections > 0 || traffic.IsClientWaiting);
                entry.IsClientWaiting |= traffic?.IsClientWaiting == true;
                hasChanged |= StopOrWake(entry, now);
            }
        }

        if (hasChanged)
        {
            Publish(now);
        }
    }

    /// <summary>Handles completion of a replica count write. A failed write is retried at the next decision.</summary>
    public void OnWritten(string serviceId, bool isWritten, DateTimeOffset now)
    {
        if (_services.TryGetValue(serviceId, out Entry? entry))
        {
            entry.IsWriting = false;
            if (isWritten && StopOrWake(entry, now))
            {
                Publish(now);
            }
        }
    }

    private void Track(Service service, DateTimeOffset now)
    {
        if (ScalingSettings.Find(service.Spec) is not { } settings)
        {
            _services.Remove(service.Id);
            if (ScalingWrite.ReadStatus(read(), service.Id).Problem.Length > 0)
            {
                Outputs.Add(new ScalingWrite(service, null, ScalingProblem.None));
            }
        }
        else if (!_services.TryGetValue(service.Id, out Entry? entry))
        {
            _services.Add(service.Id, new Entry(service, settings, now));
        }
        else
        {
            // Resume routing traffic if a user changed the service or it scaled up from zero.
            bool hasChanged = !Equals(service.SpecVersion, entry.Service.SpecVersion);
            bool opens = hasChanged || (entry.Replicas == 0 && service.Spec.Replicated.Replicas > 0);
            entry.NoStepDownUntil = hasChanged ? now + ReportTime : entry.NoStepDownUntil;
            entry.Service = service;
            entry.Settings = settings;
            entry.SetClosed(entry.IsClosed && !opens, now);
        }
    }

    private void Decide(Entry entry, IStoreReader state, DateTimeOffset now)
    {
        ScalingSettings settings = entry.Settings;
        int current = entry.Replicas;
        entry.Loads.Expire(now);
        ClusterTask[] tasks = [.. state.TasksByService(entry.Service.Id).Where(static t => t.DesiredState <= TaskState.Running)];
        ClusterTask[] running = [.. tasks.Where(static t => t.ObservedState() == TaskState.Running)];
        SortedSet<string> silent = settings.CountsConnections ? entry.Loads.FindSilent(_nodes) : [];
        (SourceLoad Load, string? Error)[] loads =
        [
            .. settings.Targets.Select(t => entry.Loads.Read(t, settings, running, silent.Count, now)),
        ];
        SetProblem(entry, FindProblem(tasks, loads, silent.Min is { } first ? state.Get<Node>(first) : null), state, now);

        // Scaling down mid-update could remove healthy old tasks and keep failing new ones.
        if (
            entry.Service.UpdateStatus?.State
            is UpdateState.Updating
                or UpdateState.Paused
                or UpdateState.RollbackStarted
                or UpdateState.RollbackPaused
        )
        {
            // Canaries can await promotion for days, so allow scaling down to them plus one old task.
            int needed = entry.Service.HasWaitingCanaries() ? Canaries.GetCount(entry.Service.Spec) + 1 : current;
            entry.Autoscaler.RecordRecommendation(Math.Min(current, needed), now);
        }

        // Let a slow start finish even if its client has left. Restarts don't count, since a task can crash-loop forever.
        bool isStarting = running.Length == 0 && tasks.Any(static t => t.GetRestarts() == 0 && !t.ObservedState().IsTerminal());

        // If the service is still closed, some node didn't confirm in time that it has no clients.
        bool isInUse =
            (settings.Min == 0 && entry.Loads.HasLostClients(_nodes, now))
            || entry.WasUsed
            || silent.Count > 0
            || isStarting
            || entry.IsClosed;

        // Failed tasks never report metrics, so treat them as idle if there are no clients.
        bool hasFailed = settings.Min == 0 && running.Length == 0 && !isInUse;
        SourceLoad[] values = [.. loads.Select(l => hasFailed && !l.Load.IsTotal ? l.Load with { Measured = 1 } : l.Load)];
        (int replicas, string reason) = entry.Autoscaler.Decide(settings, current, values, isInUse, now);
        entry.WasUsed = false;
        entry.SetClosed(replicas == 0 && (current > 0 || entry.IsClosed), now);
        if (replicas > current || (replicas > 0 && replicas < current && now >= entry.NoStepDownUntil))
        {
            Scale(entry, replicas, reason, now, replicas < current ? entry.Loads.FindBusySlots(settings, running) : null);
        }
        else if (current == 0)
        {
            StopOrWake(entry, now);
        }
    }

    // Returns true if the service was added back to the load balancers.
    private bool StopOrWake(Entry entry, DateTimeOffset now)
    {
        if (entry.IsWriting)
        {
            return false;
        }

        if (entry.Replicas == 0)
        {
            if (entry.IsClientWaiting)
            {
                entry.Autoscaler.RecordRecommendation(1, now);
                Scale(entry, 1, "a client is waiting", now);
            }

            return false;
        }

        entry.IsClientWaiting = false;
        if (entry.IsClosed && entry.WasUsed)
        {
            entry.SetClosed(false, now);
            return true;
        }

        if (entry.IsClosed && entry.Loads.FindSilent(_nodes, entry.TargetsVersion).Count == 0 && !entry.Loads.HasLostClients(_nodes, now))
        {
            Scale(entry, 0, $"no clients and no work for {GoDuration.Describe(entry.Settings.Window)}", now);
        }

        return false;
    }

    private void Scale(Entry entry, int replicas, string reason, DateTimeOffset now, ulong[]? busySlots = null)
    {
        entry.IsWriting = true;
        entry.Autoscaler.OnScaled(entry.Replicas, replicas, now);
        var decision = new ScalingDecision
        {
            FromReplicas = (ulong)entry.Replicas,
            ToReplicas = (ulong)replicas,
            Reason = reason,
        };
        Outputs.Add(new ScalingWrite(entry.Service, decision, null) { BusySlots = busySlots ?? [] });
    }

    private void SetProblem(Entry entry, ScalingProblem problem, IStoreReader state, DateTimeOffset now)
    {
        if (entry.Problem.Kind != problem.Kind)
        {
            entry.Problem = (problem.Kind, now);
        }
        else if (now - entry.Problem.Since >= ProblemDelay && ScalingWrite.ReadStatus(state, entry.Service.Id).ProblemKind != problem.Kind)
        {
            Outputs.Add(new ScalingWrite(entry.Service, null, problem));
        }
    }

    private static ScalingProblem FindProblem(ClusterTask[] tasks, (SourceLoad Load, string? Error)[] loads, Node? silent)
    {
        if (Array.Find(tasks, static t => PendingReason.Of(t).Length > 0) is { } pending)
        {
            return new(
                "full",
                $"the cluster cannot run more tasks: {pending.Status?.Err}. Add a node, or lower the reservations or the maximum"
            );
        }

        foreach ((SourceLoad load, string? error) in loads.Where(static l => l.Load.Target.Source != ScalingTarget.Connections))
        {
            if (error is not null || (load.Measured == 0 && (load.IsTotal || load.Missing > load.Starting)))
            {
                return new(
                    load.Target.Source,
                    $"cannot read {load.Target.Metric ?? load.Target.Source}: {error?.TrimEnd('.') ?? "no node reports it"}. "
                        + "The service is keeping the tasks it may need. Fix the source or scale on another target"
                );
            }
        }

        return silent is null
            ? ScalingProblem.None
            : new(
                "nodes",
                $"node {silent.Description?.Hostname ?? silent.Id} is not reporting its connections, so they are counted as load. "
                    + "Check the node's log. If it is a Docker Engine or runs an older version, upgrade it or scale on another target"
            );
    }

    private void Publish(DateTimeOffset now)
    {
        NextTimer = _services.Count == 0 ? null : NextTimer ?? now + Interval;
        var list = new ScaledServices { Services = { _services.Values.Select(static e => e.Describe()) } };
        if (!list.Equals(_published))
        {
            _published = list;
            Outputs.Add(new ScaledServicesChange(list));
        }
    }

    private sealed class Entry(Service service, ScalingSettings settings, DateTimeOffset start)
    {
        public Service Service { get; set; } = service;

        public ScalingSettings Settings { get; set; } = settings;

        public Autoscaler Autoscaler { get; } = new((int)service.Spec.Replicated.Replicas, start);

        public LoadTable Loads { get; } = new();

        public int Replicas => (int)Service.Spec.Replicated.Replicas;

        /// <summary>Whether a node has reported a client since the last decision.</summary>
        public bool WasUsed { get; set; }

        public bool IsClientWaiting { get; set; }

        public bool IsWriting { get; set; }

        /// <summary>Defers scale-down after a spec change until fresh reports show which tasks are busy.</summary>
        public DateTimeOffset NoStepDownUntil { get; set; }

        /// <summary>
        /// Whether the service has been removed from the load balancers. Stays true at zero replicas, because the last task takes time to
        /// stop.
        /// </summary>
        public bool IsClosed { get; private set; }

        /// <summary>
        /// The version of the load balancer targets. Time-based, so that it doesn't collide with earlier leaders' versions.
        /// </summary>
        public ulong TargetsVersion { get; private set; } = (ulong)start.UtcTicks;

        public (string Kind, DateTimeOffset Since) Problem { get; set; } = ("", start);

        public void SetClosed(bool isClosed, DateTimeOffset now)
        {
            if (IsClosed != isClosed)
            {
                IsClosed = isClosed;
                TargetsVersion = Math.Max(TargetsVersion + 1, (ulong)now.UtcTicks);
            }
        }

        public ScaledService Describe() =>
            new()
            {
                ServiceId = Service.Id,
                Name = Service.Spec.Annotations.Name,
                CountsConnections = Settings.CountsConnections,
                ScalesToZero = Settings.Min == 0,
                IsClosed = IsClosed,
                TargetsVersion = TargetsVersion,
                MeasuresUsage = Settings.Targets.Any(static t => t.Source is ScalingTarget.Cpu or ScalingTarget.Memory),
                Metrics = { Settings.Targets.Select(static t => t.Metric).OfType<string>() },
                MetricsEndpoint = Settings.MetricsEndpoint,
            };
    }
}

/// <summary>
/// An instruction to send the list of autoscaled services to all nodes. The list is null if this manager isn't the leader.
/// </summary>
internal sealed record ScaledServicesChange(ScaledServices? List) : MachineOutput;
