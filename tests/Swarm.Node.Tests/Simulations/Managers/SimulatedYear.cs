// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Google.Protobuf.WellKnownTypes;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Raft;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// Runs a three-manager cluster for many days, executing steps and skipping the idle time between them. After each step and each idle
/// period, all work must be running and all sizes must be within their limits. The same seed produces the same run.
/// </summary>
internal sealed partial class SimulatedYear : IDisposable
{
    private const int Managers = 3;
    private const int DaysPerMonth = 30;

    // The services have at most 80 slots, and each slot keeps 5 tasks.
    private const int MaxTasks = 450;

    // 500 of these are change records.
    private const int MaxOtherObjects = 700;
    private const int MaxStateBytes = 512 * 1024;
    private const int MaxDiskBytes = 4 * 1024 * 1024;
    private const int MaxTimers = 500;
    private const int MaxHeapBytes = 128 * 1024 * 1024;

    private static readonly TimeSpan ConvergeTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxQuietTime = TimeSpan.FromHours(16);

    // Longer than the delay that managers and agents use to batch changes.
    private static readonly TimeSpan IdleTime = TimeSpan.FromMilliseconds(300);

    // Managers set short timers after a write. If one fired late, a manager would check for heartbeats before they arrive.
    private static readonly TimeSpan TimeAfterWrite = TimeSpan.FromSeconds(5);

    private readonly SimulatedManagers _cluster;
    private readonly TestWorkload _workload = new();
    private readonly SeededRandom _random;
    private readonly DateTimeOffset _start;
    private readonly TimeSpan _certificateLife;
    private readonly SortedDictionary<string, int> _effects = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _largest = new(StringComparer.Ordinal);
    private readonly Dictionary<SimulatedNode, DateTimeOffset> _expiries = [];
    private StoreWriter? _checked;
    private ClusterHistoryChecker? _checker;
    private ulong _keyClock;
    private DateTimeOffset _keysChanged;
    private int _steps;
    private string _step = "start";

    /// <summary>Creates the cluster.</summary>
    /// <param name="seed">The seed for all random choices.</param>
    /// <param name="nodes">The number of nodes, including the managers.</param>
    /// <param name="certificateLife">The lifetime of node certificates.</param>
    /// <param name="keepsLogs">True to include the node logs of the failed step in the error.</param>
    public SimulatedYear(ulong seed, int nodes, TimeSpan certificateLife, bool keepsLogs = false)
    {
        _cluster = new SimulatedManagers(seed, nodes, hasNameService: false, keepsLogs)
        {
            Workload = _workload,
            EndsOldConnections = true,
            Metrics = [new ApplicationMetric("queue", _ => Task.FromResult<double>(_queue))],

            // With the defaults, a year would have only a few snapshots.
            RaftOptions = static () => new RaftNodeOptions { SnapshotBytes = 1024 * 1024, KeepBytes = 256 * 1024 },
        };
        _random = _cluster.Loop.ForkRandom();
        _start = Now;
        _keysChanged = Now;
        _certificateLife = certificateLife;
    }

    /// <summary>Gets how often each event had an effect.</summary>
    public IReadOnlyDictionary<string, int> Effects => _effects;

    /// <summary>Gets a hash of everything that has happened.</summary>
    public ulong Hash => _cluster.Loop.Trace.Hash;

    private DateTimeOffset Now => _cluster.Loop.Now;

    private int Day => (Now - _start).Days;

    private StoreView State => _cluster.FindLeader()!.Node.Manager!.Writer.Committed;

    private Cluster Settings => State.All<Cluster>().Single();

    private IEnumerable<SimulatedNode> Running => _cluster.Machines.Where(static n => !n.IsOff);

    /// <summary>Executes each kind of step once.</summary>
    public void RunEachStep()
    {
        Execute("start", Start);
        foreach ((string name, _, Func<bool> run) in Steps)
        {
            Execute(name, run);
        }

        End();
    }

    /// <summary>Executes random steps. This also enforces a heap limit, so nothing else may run in the process.</summary>
    /// <param name="days">The number of days to simulate.</param>
    /// <param name="report">Receives a line for each month, and a summary.</param>
    public void Run(int days, Action<string> report)
    {
        var time = Stopwatch.StartNew();
        (string Name, int Weight, Func<bool> Run)[] steps = [.. Steps.SelectMany(static step => Enumerable.Repeat(step, step.Weight))];
        Execute("start", Start);
        for (int month = 1; Day < days; month++)
        {
            while (Day < Math.Min(days, month * DaysPerMonth))
            {
                (string name, _, Func<bool> run) = Pick(steps);
                Execute(name, run);
                Execute("quiet time", () => SkipUntil(Now + _random.NextTimeSpan(TimeSpan.Zero, MaxQuietTime)));
                ReturnNodes();
                Execute("measure the heap", () => Limit("bytes of heap", GC.GetTotalMemory(forceFullCollection: true), MaxHeapBytes));
            }

            report($"day {Day} after {time.Elapsed:hh\\:mm\\:ss}: {_steps} steps, {State.Index} entries, {_workload.Started} tasks");
            report($"  at most {Format(_largest)}");
            _largest.Clear();
        }

        End();
        report(
            $"seed {_cluster.Loop.Seed}, hash {Hash:x16}: {Day} days, {(Now - _start - _cluster.Loop.Skipped).TotalHours:0.0} hours of them not skipped"
        );
        report($"events with an effect: {Format(_effects)}");
    }

    public void Dispose()
    {
        _checker?.Dispose();
        _cluster.Dispose();
    }

    private static string Format<T>(SortedDictionary<string, T> counts) =>
        string.Join(", ", counts.Select(static c => $"{c.Value} {c.Key}"));

    private static void Require(bool condition, string problem)
    {
        if (!condition)
        {
            throw new InvalidOperationException(problem);
        }
    }

    private bool Start()
    {
        _cluster.Start();
        foreach (SimulatedNode node in _cluster.Machines.Take(Managers))
        {
            _cluster.Operator.SetRole(node, NodeRole.Manager);
        }

        Converge();
        UpdateCluster(spec => (spec.CaConfig ??= new CAConfig()).NodeCertExpiry = Duration.FromTimeSpan(_certificateLife));
        CreateServices();
        Converge();

        // This gives all nodes certificates with the new lifetime.
        RotateRoot();
        return false;
    }

    private void End()
    {
        while (_away.Count > 0)
        {
            Execute("quiet time", () => SkipUntil(_away.Min(static away => away.Until)));
            ReturnNodes();
        }
    }

    // The step returns true if it had an effect, which is counted under its name.
    private void Execute(string name, Func<bool> step)
    {
        _cluster.Log.Clear();
        try
        {
            bool hadEffect = step();
            Converge();
            CheckIdleCluster();
            if (hadEffect)
            {
                _steps++;
                _step = name;
                Count(name);
            }
        }
        catch (Exception e)
        {
            throw new InvalidOperationException(
                $"seed {_cluster.Loop.Seed}, day {Day}, \"{name}\" after step {_steps} (\"{_step}\"): {e.Message}\n{_cluster.History}\n"
                    + $"to reproduce: SWARM_YEAR_LOGS=1 eng/checks/soak.sh year {_cluster.Loop.Seed} {Day + 1}",
                e
            );
        }
    }

    private void Count(string effect) => _effects[effect] = _effects.GetValueOrDefault(effect) + 1;

    private T Pick<T>(IEnumerable<T> items)
    {
        T[] all = [.. items];
        return all[_random.Next(all.Length)];
    }

    // Checks each entry that a leader commits, and completes the job's tasks.
    private void RunFor(TimeSpan time)
    {
        DateTimeOffset end = Now + time;
        while (_cluster.Loop.RunUntil(() => _cluster.FindLeader()?.Node.Manager!.Writer != _checked, end - Now))
        {
            WatchLeader();
        }

        WatchLeader();
        string? job = _cluster.FindLeader() is null ? null : State.GetByName<Service>(Job)?.Id;
        foreach (RunningTask task in _workload.Running.Where(t => t.ServiceId == job))
        {
            _workload.Complete(task.TaskId);
        }
    }

    private void WatchLeader()
    {
        _checker?.Check();
        StoreWriter? writer = _cluster.FindLeader()?.Node.Manager!.Writer;
        if (writer != _checked)
        {
            _checker?.Dispose();
            _checked = writer;
            _checker = writer is null ? null : new ClusterHistoryChecker(writer);
        }
    }

    private void WaitUntil(Func<string?> findProblem)
    {
        DateTimeOffset end = Now + ConvergeTimeout;
        while ((_cluster.FindLeader() is null ? "there is no leader" : findProblem()) is { } problem)
        {
            Require(Now < end, $"after {ConvergeTimeout}, {problem}\nLast operator error: {_cluster.Operator.LastError}");
            RunFor(CheckInterval);
        }
    }

    private void Converge() =>
        WaitUntil(() =>
            SimulatedManagersCheck.FindProblem(_cluster.Machines)
            ?? SimulatedManagersCheck.FindLostWrite(_cluster.Machines, _cluster.Operator)
            ?? FindWork()
            ?? ClusterInvariants.FindDifference(State, _workload)
        );

    private string? FindWork()
    {
        if (!_cluster.FindLeader()!.Node.Manager!.Writer.Counters.IsIdle)
        {
            return "the controllers are not idle";
        }

        if (Settings.RootCa.RootRotation is not null)
        {
            return "the new root has not replaced the old root";
        }

        if (_cluster.Machines.FirstOrDefault(n => n.IsOff && State.Get<Node>(n.Id)!.Status.State != NodeStatus.Types.State.Down) is { } off)
        {
            return $"{off.Name} is off, but not DOWN";
        }

        if (
            State
                .All<Service>()
                .FirstOrDefault(static s =>
                    s.UpdateStatus is { State: UpdateStatus.Types.UpdateState.Updating or UpdateStatus.Types.UpdateState.RollbackStarted }
                ) is
            { } updated
        )
        {
            return $"the update of {updated.Spec.Annotations.Name} has not completed: {updated.UpdateStatus}";
        }

        return null;
    }

    private bool SkipUntil(DateTimeOffset end)
    {
        // The managers spread a declared service's tasks automatically.
        string? declared = State.GetByName<Service>(Declared)?.Id;
        RunningTask[] tasks = [.. _workload.Running.Where(t => t.ServiceId != declared)];
        SimulatedNode? leader = _cluster.FindLeader();
        for (ulong index = 0; Now < end; )
        {
            while (State.Index != index)
            {
                index = State.Index;
                RunFor(TimeAfterWrite);
                Converge();
                CheckIdleCluster();
            }

            // Schedules are due on the hour. A schedule's timer can be hidden behind a shorter timer in the same component.
            DateTimeOffset hour = Now.AddTicks(TimeSpan.TicksPerHour - (Now.Ticks % TimeSpan.TicksPerHour));
            _cluster.Skip(hour);
            RunFor(IdleTime);
            Require(_cluster.FindLeader() == leader, "the leader changed during an idle period");
            if (Now >= hour && hour.Hour == JobHour)
            {
                Count("scheduled runs");
                WaitUntil(() => GetService(Job).JobStatus?.LastExecution.ToTime() >= hour ? null : "the scheduled job has not started");
            }
        }

        string ended = string.Join(
            ", ",
            tasks.Except(_workload.Running).Select(t => State.Get<Service>(t.ServiceId)?.Spec.Annotations.Name)
        );
        Require(ended.Length == 0, $"tasks of these services stopped during an idle period: {ended}");
        return false;
    }

    private void CheckIdleCluster()
    {
        WatchLeader();
        StoreView state = State;
        Require(_workload.StartedTwice == 0, "a task was started twice");
        Require(_checked!.Counters.Errors == 0, "the controllers reported an error");
        string? left = ClusterLeftovers.Find(state);
        Require(left is null, left!);
        foreach (SimulatedNode node in Running)
        {
            DateTimeOffset expiry = node.Node.Credentials.Current!.NotAfter;
            Require(expiry > Now, $"the certificate of {node.Name} expired at {expiry:u}");
            if (_expiries.GetValueOrDefault(node, expiry) != expiry)
            {
                Count("renewed certificates");
            }

            _expiries[node] = expiry;
        }

        if (_keyClock != Settings.EncryptionKeyLamportClock)
        {
            _keyClock = Settings.EncryptionKeyLamportClock;
            _keysChanged = Now;
            Count("new network keys");
        }

        Limit("hours with the same network keys", (long)(Now - _keysChanged).TotalHours, 100);
        Limit("tasks", state.Count<ClusterTask>(), MaxTasks);
        Limit(
            "other objects",
            state.Count<Node>() + state.Count<Service>() + state.Count<Config>() + state.Count<Resource>(),
            MaxOtherObjects
        );
        Limit("bytes of state", state.ToSnapshot().CalculateSize(), MaxStateBytes);
        Limit("bytes on a disk", _cluster.Machines.Max(static n => n.Directory.Disk.Bytes), MaxDiskBytes);
        Limit("tasks stored by agents", Running.Sum(static n => n.Directory.Tasks.Tasks.Count), MaxTasks);
        Limit("timers", _cluster.Loop.PendingTimers, MaxTimers);
    }

    private bool Limit(string name, long value, long max)
    {
        _largest[name] = Math.Max(value, _largest.GetValueOrDefault(name));
        Require(value <= max, $"there are {value} {name}, but the limit is {max}");
        return false;
    }
}
