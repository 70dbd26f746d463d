// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Raft.Storage;
using Swarm.Unix.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>
/// The local member of a Raft group, which replicates a state machine. Any minority of members can fail without losing an acknowledged
/// command. You can make calls on any member; followers forward them to the leader. This class is thread-safe.
/// </summary>
public partial class RaftGroup : IHostedService, IAsyncDisposable
{
    private readonly ILogger _logger = NullLogger.Instance;
    private readonly TaskCompletionSource<RaftNode> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private RaftDisk? _disk;
    private IGroupTransport? _transport;
    private RaftNode? _node;
    private volatile Exception? _failure;
    private int _stopped;

    /// <summary>Creates a member. Call <see cref="StartAsync"/> to start it, or use <c>AddRaftGroup</c> to have the host do both.</summary>
    /// <param name="name">The group name, 1 to 256 characters long. It must be the same on all members.</param>
    /// <param name="options">The options. Do not change them after this call.</param>
    /// <param name="stateMachine">The state machine. Its results must be byte arrays or null.</param>
    /// <param name="logger">The logger, or null to disable logging.</param>
    /// <exception cref="ArgumentException">The name or an option is not valid.</exception>
    public RaftGroup(string name, RaftGroupOptions options, IRaftStateMachine stateMachine, ILogger? logger = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(stateMachine);
        options.Validate();
        options.Node.Group = name;
        Name = name;
        Options = options;
        StateMachine = stateMachine;
        _logger = logger ?? NullLogger.Instance;
        _signals = new LeadershipSignals(ReadLeadership, RaiseLeaderChanged, error => GroupLog.CallbackFailed(_logger, name, error));
        Machine = new GroupMachine(stateMachine, OnMembersChanged);
    }

    /// <summary>Initializes an instance for mocking. Override every member that the test uses.</summary>
    protected RaftGroup() { }

    /// <summary>Gets the name of the group.</summary>
    public virtual string Name => field ?? throw NotOverridden();

    /// <summary>
    /// Gets this member's id. This is <see cref="RaftGroupOptions.Id"/>, unless the member lost its directory and rejoined with a new id.
    /// </summary>
    public virtual ulong Id => _start is { IsDecided: true } start ? start.Record.Id : Options.Id;

    /// <summary>Gets the member addresses by id. The value is an empty string for a member without an address.</summary>
    public virtual IReadOnlyDictionary<ulong, string> Members => Machine.Addresses.Members;

    /// <summary>
    /// Gets the state machine. Other threads can modify it at any time, so read it through <see cref="ReadAsync{TState, TResult}"/>.
    /// </summary>
    public virtual IRaftStateMachine StateMachine => field ?? throw NotOverridden();

    /// <summary>Gets the error that stopped this member, if any. Once it is set, all calls fail.</summary>
    public virtual Exception? Failure => _failure ?? Machine.Failure ?? _node?.Failure;

    private RaftGroupOptions Options => field ?? throw NotOverridden();

    private TimeProvider Time => Options.Environment.Time;

    private GroupMachine Machine => field ?? throw NotOverridden();

    /// <summary>
    /// Opens the data directory and starts the listener and the member, without waiting for a leader or peers. If the directory is empty,
    /// the member first contacts its peers in the background, and calls wait until it has started.
    /// </summary>
    /// <param name="cancellationToken">Unused, because startup does not wait for the network.</param>
    /// <returns>A completed task.</returns>
    /// <exception cref="IOException">
    /// The port or directory is in use, the directory belongs to another member or application, or its volume is missing. Or, no other
    /// members are configured, and the directory is corrupt or would be deleted with its container.
    /// </exception>
    /// <exception cref="InvalidOperationException">The member was already started, or the snapshot methods failed.</exception>
    public virtual Task StartAsync(CancellationToken cancellationToken = default)
    {
        if (_disk is not null)
        {
            throw new InvalidOperationException($"The Raft group '{Name}' has already been started. Create a new instance to restart it.");
        }

        (StateMachine as RaftStateMachine)?.CheckSnapshots();
        string directory = Path.GetFullPath(Options.Directory);
        StateDirectoryGuard? guard = CheckDirectory(directory);
        RaftDiskOptions log = RaftDiskOptions.Embedded(directory);
        log.FileSystem = Options.Environment.Files;
        (_disk, RaftRecovery found, DirectoryRecord? record) = DirectoryRecord.Open(
            log,
            new LogIdentity(Name, Options.Id),
            hasOthers: Options.Members.Count > 1 || Options.Join,
            (corruption, oldLog) => GroupLog.LogCorrupted(_logger, Name, corruption.File, corruption.Detail, oldLog)
        );
        guard?.Claim();
        foreach (string loss in found.DataLossWarnings)
        {
            GroupLog.LogDataLost(_logger, Name, loss);
        }

        _initial = found.State;
        if (record is not null && record.Id != 0 && Options.ForceNewGroup == GetHistoryName(record.History))
        {
            record = ForceNewGroup(directory, record);
        }

        _start = new MemberBootstrap(Options.Id, Options.Members, Options.Join, record, NextRandom);
        if (record is null || _start.Version != _savedVersion)
        {
            SaveStart();
        }

        _transport = Options.Environment.CreateTransport(
            Options.CreateTransport(Name) with
            {
                OnRequest = RespondAsync,
                OnProblem = problem => GroupLog.ConnectionProblem(_logger, Name, problem),
            },
            () => Machine.Addresses
        );
        _transport.Open(ReportAsync);
        if (_start.IsDecided)
        {
            StartNode();
        }

        _background = RunAsync(_stop.Token);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Stops the member. A leader first transfers leadership, which usually takes a few milliseconds and at most one election timeout.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait for a new leader. The member still stops.</param>
    /// <returns>A task that completes when the data directory has been closed.</returns>
    public virtual async Task StopAsync(CancellationToken cancellationToken = default)
    {
        if (Volatile.Read(ref _stopped) == 0 && IsLeader)
        {
            await TransferLeadershipAsync(_node!, cancellationToken);
        }

        await DisposeAsync();
    }

    /// <summary>Stops the member without transferring leadership. If it was the leader, the others elect a new one.</summary>
    /// <returns>A task that completes when the data directory has been closed.</returns>
    public virtual async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (Interlocked.Exchange(ref _stopped, 1) != 0)
        {
            return;
        }

        _signals?.Refresh();
        _signals?.WakeWaiters();
        await _stop.CancelAsync();
        await _background;
        if (_transport is { } transport)
        {
            await transport.DisposeAsync();
        }

        if (_node is { } node)
        {
            await node.DisposeAsync();
        }

        _disk?.Dispose();
        _stop.Dispose();
    }

    /// <summary>
    /// Reports Unhealthy if this member cannot recover on its own, and Degraded for temporary problems such as no leader or an unreachable
    /// peer.
    /// </summary>
    internal HealthCheckResult CheckHealth()
    {
        if (Failure is { } failure)
        {
            return HealthCheckResult.Unhealthy(DescribeFailure(failure), failure);
        }

        if (_lostQuorum is { } problem)
        {
            return HealthCheckResult.Unhealthy(problem);
        }

        if (Machine.Addresses.IsRemoved(Id))
        {
            return HealthCheckResult.Unhealthy($"This member was removed from the Raft group '{Name}'.");
        }

        if (_transport?.ListenProblem is { } listenProblem)
        {
            return HealthCheckResult.Degraded(listenProblem);
        }

        if (_node is { IsRepairing: true })
        {
            return HealthCheckResult.Degraded(
                $"This member of the Raft group '{Name}' had a corrupt log and will not vote until the log is restored. "
                    + "That requires a quorum without this member, so do not stop any other member now."
            );
        }

        ulong[] missing = [.. (_transport?.GetUnreachableMembers() ?? []).Intersect(Members.Keys)];
        if (Leader == 0)
        {
            return HealthCheckResult.Degraded(GroupErrors.DescribeNoLeader(Name, Members.Keys, missing));
        }

        if (missing.Length > 0)
        {
            return HealthCheckResult.Degraded($"These members of the Raft group '{Name}' cannot be reached: {string.Join(", ", missing)}.");
        }

        if (_node is { IsInstallingSnapshot: true })
        {
            return HealthCheckResult.Degraded($"Member {Id} of the Raft group '{Name}' is lagging behind and is installing a snapshot.");
        }

        return HealthCheckResult.Healthy();
    }

    /// <summary>
    /// Extends <see cref="CheckHealth"/> by probing each step of a write, without adding to the log. Lag cannot be judged from local state:
    /// the commit index that a lagging member knows is as old as the entries it is receiving.
    /// </summary>
    internal async Task<HealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default)
    {
        HealthCheckResult known = CheckHealth();
        if (known.Status != HealthStatus.Healthy || _node is not { } node)
        {
            return known;
        }

        // Kubernetes probes time out after 1 s by default, which is also the default election timeout.
        using var timer = new CancellationTokenSource(node.ElectionTimeout * 0.8, Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timer.Token);
        string problem = "is lagging behind. It may be receiving a snapshot, or its network, disk or state machine may be slow";
        try
        {
            RaftStatus status = await node.GetStatusAsync(limit.Token);
            await node.ReadBarrierAsync(limit.Token);

            problem = "has commands that are not being committed. Check the disks of all members and the network between them";
            while (node.AppliedIndex < status.LastIndex)
            {
                await Task.Delay(node.ElectionTimeout / 100, Time, limit.Token);
            }

            ulong leader = Leader;
            if (leader != 0 && leader != Id)
            {
                // The leader rejects an empty request, which is enough to show that it responds.
                problem = $"cannot forward commands to the leader, member {leader}. Check the network between them";
                await _transport!.RequestAsync(leader, ReadOnlyMemory<byte>.Empty, limit.Token);
            }

            return CheckHealth();
        }
        catch (Exception e) when (e is OperationCanceledException or RaftException or IOException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            known = CheckHealth();
            return known.Status == HealthStatus.Healthy
                ? HealthCheckResult.Degraded($"Member {Id} of the Raft group '{Name}' {problem}.")
                : known;
        }
    }

    private string GetAdvice(Exception failure) =>
        GroupErrors.GetRecoveryAdvice(failure, isInApply: Machine.Failure is not null, Options.Directory);

    private string DescribeFailure(Exception failure) =>
        $"Member {Id} of the Raft group '{Name}' has stopped: {failure.Message.TrimEnd('.')}. {GetAdvice(failure)}";

    private void OnMembersChanged()
    {
        _transport!.MembersChanged();
        if (Machine.Addresses.IsRemoved(Id))
        {
            GroupLog.MemberRemoved(_logger, Id, Name);
            Signals.WakeWaiters();
        }
    }

    private sealed class Observer(RaftGroup group) : IRaftObserver
    {
        private bool _knowsLeader;

        public void StartedLeading(ulong term, ulong lastIndex) => group.Signals.Refresh();

        public void StoppedLeading(ulong term) => group.Signals.Refresh();

        public void LeaderChanged(ulong leader, ulong term)
        {
            bool knewLeader = _knowsLeader;
            _knowsLeader = leader != 0;
            if (leader == 0)
            {
                // During an election, this method is called several times.
                if (knewLeader)
                {
                    GroupLog.LeaderUnknown(group._logger, group.Name, term);
                }

                return;
            }

            GroupLog.LeaderElected(group._logger, leader, group.Name, term);
            _ = group.PublishAddressAsync();
        }

        public void Failed(Exception reason)
        {
            group._failure = reason;
            group.Signals.WakeWaiters();

            // A log inconsistency needs no stack trace. Other errors do, because they may come from the application's state machine.
            GroupLog.MemberFailed(
                group._logger,
                group.Id,
                group.Name,
                reason.Message.TrimEnd('.'),
                group.GetAdvice(reason),
                reason is RaftStateException ? null : reason
            );
        }
    }

    private static NotSupportedException NotOverridden() =>
        new("This test double is not a real Raft group. Override every member that the test uses.");
}
