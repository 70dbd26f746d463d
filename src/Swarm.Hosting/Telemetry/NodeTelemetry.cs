// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// The status, metrics and activities of a node. docs/reference/metrics.md lists them. Metrics are computed only if someone collects them.
/// Thread-safe.
/// </summary>
internal sealed class NodeTelemetry : IDisposable
{
    public static readonly ActivitySource Activities = new(SwarmTelemetry.Hosting);

    public volatile SwarmNodePhase Phase;
    public volatile SwarmNodeState State;

    /// <summary>The reason why the node is locked or cannot start. Otherwise empty.</summary>
    public volatile string StateReason = "";

    /// <summary>The reason why the manager part is not running although the node must be a manager. Otherwise empty.</summary>
    public volatile string ManagerProblem = "";

    /// <summary>The reason why the declared services are not written yet. Otherwise empty.</summary>
    public volatile string DeclarationProblem = "";

    /// <summary>What is wrong with the lease or the claims of this host. Otherwise empty.</summary>
    public volatile string ClaimProblem = "";

    /// <summary>The Data Protection keys and the configs that the application follows.</summary>
    public readonly ConcurrentQueue<SharedDataFollower> SharedData = new();

    // The start of a task can include the download of an image.
    private static readonly InstrumentAdvice<double> StartDurations = new()
    {
        HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 600],
    };

    private readonly NodeContext _context;
    private readonly Meter _meter;
    private readonly Meter _swarmKitMeter;
    private readonly bool _ownsMeter;
    private readonly Counter<long> _sessionsOpened;
    private readonly Counter<long> _sessionsLost;
    private readonly Counter<long> _renewals;
    private string? _unhandledError;
    private volatile SessionState _session = new("", "");
    private volatile string _renewalProblem = "";
    private volatile OtherCluster? _otherCluster;
    private ImmutableSortedDictionary<string, string> _executors = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    public NodeTelemetry(NodeContext context)
    {
        _context = context;
        IMeterFactory? meters = context.Dependencies.Meters;
        Load = new LoadMonitor(context.Dependencies.Mailboxes, () => Manager()?.Consensus.OldestWriteAge ?? TimeSpan.Zero, context.Logger);
        _ownsMeter = meters is null;
        _meter = meters?.Create(new MeterOptions(SwarmTelemetry.Hosting)) ?? new Meter(SwarmTelemetry.Hosting);
        _sessionsOpened = _meter.CreateCounter<long>("swarm.node.sessions.opened", "{session}", "Sessions with a manager");
        _sessionsLost = _meter.CreateCounter<long>("swarm.node.sessions.lost", "{session}", "Sessions that failed or could not be opened");
        _renewals = _meter.CreateCounter<long>("swarm.node.certificate.renewals", "{renewal}", "Renewals of the certificate");
        _meter.CreateObservableGauge("swarm.node.ready", Ready, "{node}", "1 if the node can run tasks and accept requests, otherwise 0");
        _meter.CreateObservableGauge("swarm.node.certificate.remaining", CertificateRemaining, "s", "Time until the certificate expires");
        _meter.CreateObservableGauge("swarm.node.tasks", Tasks, "{task}", "Tasks on the node by state, until they are deleted");
        AddLoadMetrics();
        _swarmKitMeter = meters?.Create(new MeterOptions(SwarmTelemetry.SwarmKit)) ?? new Meter(SwarmTelemetry.SwarmKit);
        new SwarmKitMetrics(
            () => Manager(),
            () => (_context.Credentials.Current?.Organization ?? "", _context.Credentials.Current?.NodeId ?? "")
        ).AddTo(_swarmKitMeter);
        TaskStarts = new TaskStarts(
            _meter.CreateHistogram(
                "swarm.cluster.task.start.duration",
                "s",
                "Time from the creation of a task until it runs",
                null,
                StartDurations
            ),
            NodeTags
        );
        new ClusterMetrics(() => Phase == SwarmNodePhase.Running ? Manager() : null, NodeTags, context.Time).AddTo(_meter);
    }

    /// <summary>Gets the object that measures the thread pool, the garbage collector and the disk of this host.</summary>
    public LoadMonitor Load { get; }

    /// <summary>Gets the object that measures the start of tasks on the leader.</summary>
    public TaskStarts TaskStarts { get; }

    /// <summary>Gets or sets a function that returns the running manager part. Null if there is none.</summary>
    public Func<SwarmManager?> Manager { get; set; } = static () => null;

    /// <summary>Gets or sets a function that returns the addresses of all managers by the ids of their nodes.</summary>
    public Func<IReadOnlyDictionary<string, string>> ManagerAddresses { get; set; } =
        static () => ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Gets or sets a function that returns the addresses of the managers that are not reachable, or cannot vote yet.</summary>
    public Func<IReadOnlyList<string>> MissingManagers { get; set; } = static () => [];

    /// <summary>Gets or sets a function that returns the agent. Null if there is none.</summary>
    public Func<SwarmAgent?> Agent { get; set; } = static () => null;

    /// <summary>Gets the address of the manager with which the agent has a session. Empty if there is no session.</summary>
    public string SessionManager => _session.Manager;

    /// <summary>Forgets the problems of an earlier cluster.</summary>
    public void Reset()
    {
        _session = new SessionState("", "");
        _renewalProblem = "";
        _otherCluster = null;
        ManagerProblem = "";
        StateReason = "";
    }

    /// <summary>Records what the leader knows about a second cluster, and logs each change.</summary>
    public void SetOtherCluster(OtherCluster? other)
    {
        OtherCluster? before = _otherCluster;
        _otherCluster = other;
        if (other is not null && other.Problem != before?.Problem)
        {
            HostingLog.PeerInOtherCluster(_context.Logger, other.Problem);
        }
        else if (other is null && before is not null)
        {
            HostingLog.OtherClusterGone(_context.Logger, before.Id);
        }
    }

    public void SessionOpened(string manager)
    {
        _session = new SessionState(manager, "");
        _sessionsOpened.Measure(1, NodeTags());
    }

    public void SessionLost(string reason)
    {
        _session = new SessionState("", reason, _session.LostAt ?? _context.Time.GetTimestamp());
        _sessionsLost.Measure(1, NodeTags());
    }

    /// <summary>Records the result of a certificate renewal.</summary>
    /// <param name="problem">The reason of a failure. Empty if the renewal succeeded.</param>
    public void Renewal(string problem)
    {
        _renewalProblem = problem;
        _renewals.Add(1, [.. NodeTags(), new("outcome", problem.Length == 0 ? "renewed" : "failed")]);
    }

    /// <summary>Records whether an executor could describe what it can run.</summary>
    public void ExecutorDescribed(string executor, string problem) =>
        ImmutableInterlocked.Update(ref _executors, static (all, one) => all.SetItem(one.executor, one.problem), (executor, problem));

    /// <summary>Gets the first exception that a part has not handled. Empty if there was none.</summary>
    public string UnhandledError => Volatile.Read(ref _unhandledError) ?? "";

    public SwarmNodeStatus Status()
    {
        SessionState session = _session;
        SwarmNodeOptions options = _context.Options;
        SwarmManager? manager = Manager();
        NodeCredentials? credentials = _context.Credentials.Current;
        return new SwarmNodeStatus(
            Phase,
            credentials?.NodeId ?? "",
            credentials?.Organization ?? "",
            credentials?.Role ?? NodeRole.Worker,
            Phase == SwarmNodePhase.Running ? session.Manager : "",
            manager is not null,
            manager is not null && manager.ManagerStatuses.Members.Any(m => m.IsLeader),
            session.Problem
        )
        {
            State = State,
            StateReason = StateReason.Length == 0 && Phase == SwarmNodePhase.Starting ? _context.WaitReason : StateReason,
            CertificateRemaining = credentials?.NotAfter - _context.Time.GetUtcNow(),
            CertificateLifetime = credentials is null ? TimeSpan.Zero : credentials.NotAfter - credentials.NotBefore,
            CertificateProblem = _renewalProblem,
            ManagerProblem = FindManagerProblem(manager),
            AgentProblem = Agent()?.Problem ?? "",
            Managers = State is SwarmNodeState.Worker or SwarmNodeState.Manager
                ? ManagerAddresses()
                : ImmutableSortedDictionary<string, string>.Empty,
            Executors = Volatile.Read(ref _executors),
            ExpectedManagers = CountExpectedManagers(options),
            MissingManagers = [.. MissingManagers().Union(FindMissingAsLeader(manager, credentials))],
            RecoveryAdvice = GetRecoveryAdvice(manager),
            DeclarationProblem = DeclarationProblem,
            ClaimProblem = ClaimProblem,
            OtherCluster = _otherCluster,
            ClockProblem = manager?.ClockProblem ?? "",
            LoadProblem = Load.Current.Problem,
            MissingSharedData = SharedData.FirstOrDefault(static data => !data.Loaded.IsCompleted)?.Subject ?? "",
            SharedDataProblem = string.Join("; ", SharedData.Select(static data => data.Problem).Where(static text => text.Length > 0)),
            UnhandledError = UnhandledError,
            OwnAddress = options.Advertise.Length > 0 ? options.Advertise : options.Listen,
        };
    }

    private string FindManagerProblem(SwarmManager? manager)
    {
        if (manager?.SecondCluster.Problem is { Length: > 0 } rejection)
        {
            return rejection;
        }

        return manager?.StateProblem is { Length: > 0 } problem ? problem : ManagerProblem;
    }

    /// <summary>Keeps the first unhandled exception of the node. Returns false if there already was one.</summary>
    public bool TrySetUnhandledError(string error) => Interlocked.CompareExchange(ref _unhandledError, error, null) is null;

    public void Dispose()
    {
        // A factory disposes its own meters.
        if (_ownsMeter)
        {
            _meter.Dispose();
            _swarmKitMeter.Dispose();
        }
    }

    // The list from the session waits for the thread pool. Meanwhile, a new leader would already count as healthy.
    private static IEnumerable<string> FindMissingAsLeader(SwarmManager? manager, NodeCredentials? own)
    {
        IReadOnlyList<ManagerMember> members = manager?.ManagerStatuses.Members ?? [];
        return members.Any(member => member.IsLeader && member.NodeId == own?.NodeId)
            ? members.Where(static m => m.Reachability != RaftMemberStatus.Types.Reachability.Reachable).Select(static m => m.Addr)
            : [];
    }

    // A single entry is a DNS name.
    private static int CountExpectedManagers(SwarmNodeOptions options) =>
        options is { Peers.Count: > 0 and var peers, Managers: { } wanted }
            ? HandoverRules.GetTarget(wanted, peers == 1 ? options.MinPeers : peers)
            : 0;

    private void AddLoadMetrics()
    {
        Add(
            "swarm.node.thread_pool.delay",
            static last => last.PoolDelay.TotalSeconds,
            "s",
            "Time for which work waits for the thread pool"
        );
        Add(
            "swarm.node.disk.write.age",
            static last => last.WriteAge.TotalSeconds,
            "s",
            "Time for which the oldest write to the log has waited"
        );
        Add(
            "swarm.node.gc.pause.ratio",
            static last => last.Used.GcPauseTime / last.Interval,
            "1",
            "Share of the last second in pauses of the garbage collector"
        );
        _meter.CreateObservableGauge("swarm.node.overloaded", Overloads, "{node}", "1 for the cause that overloads the host, otherwise 0");

        void Add(string name, Func<LoadSample, double> read, string unit, string description) =>
            _meter.CreateObservableGauge<double>(
                name,
                () =>
                    Load is { IsRunning: true, Current.Last: { Interval.Ticks: > 0 } last }
                        ? [new Measurement<double>(read(last), NodeTags())]
                        : [],
                unit,
                description
            );
    }

    private IEnumerable<Measurement<long>> Overloads()
    {
        (LoadCause Cause, string Name)[] causes =
        [
            (LoadCause.ThreadPool, "thread_pool"),
            (LoadCause.Cpu, "cpu"),
            (LoadCause.GarbageCollector, "gc"),
            (LoadCause.Disk, "disk"),
        ];
        LoadCause current = Load.Current.Cause;
        return Load.IsRunning
            ? causes.Select(c => new Measurement<long>(c.Cause == current ? 1 : 0, [.. NodeTags(), new("cause", c.Name)]))
            : [];
    }

    private string GetRecoveryAdvice(SwarmManager? manager)
    {
        if (manager is null)
        {
            // Only a manager can reject a node as removed.
            bool isAlone = _session.LostAt is { } lost && _context.Time.GetElapsedTime(lost) >= PeerFormation.AdviceDelay;
            return _context.IsEphemeral && isAlone && State != SwarmNodeState.Removed ? PeerFormation.IfAllManagersAreLost : "";
        }

        if (manager.QuorumAdvice is not { Length: > 0 } advice)
        {
            return "";
        }

        return _context.ControlSocket is { Length: > 0 } socket
            ? $"{advice}. On this host: swarmctl --socket {socket} cluster recover"
            : advice;
    }

    private KeyValuePair<string, object?>[] NodeTags() =>
        [new("swarm.node.id", _context.Credentials.Current?.NodeId ?? ""), new("swarm.node.name", _context.Options.NodeName)];

    private IEnumerable<Measurement<long>> Ready() =>
        Phase == SwarmNodePhase.Stopped ? [] : [new Measurement<long>(Status().IsReady ? 1 : 0, NodeTags())];

    private IEnumerable<Measurement<long>> Tasks() =>
        Agent() is not { } agent
            ? []
            : agent.TaskCounts.Select(c => new Measurement<long>(
                c.Value,
                [.. NodeTags(), new("state", c.Key.ToString().ToLowerInvariant())]
            ));

    private IEnumerable<Measurement<double>> CertificateRemaining() =>
        _context.Credentials.Current is { } current
            ? [new Measurement<double>((current.NotAfter - _context.Time.GetUtcNow()).TotalSeconds, NodeTags())]
            : [];

    private sealed record SessionState(string Manager, string Problem, long? LostAt = null);
}
