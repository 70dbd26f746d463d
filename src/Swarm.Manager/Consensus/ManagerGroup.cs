// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Coordinates this manager with its peers: forwards calls to the leader, promotes and demotes managers, and applies cluster settings to
/// the log. This type is thread-safe.
/// </summary>
#pragma warning disable CA1001 // StartStopList disposes the components.
internal sealed class ManagerGroup : IOtherManagers
#pragma warning restore CA1001
{
    private static readonly TimeSpan RepairCheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly ManagerConsensus _consensus;
    private readonly LeaderForwarding _forwarding;
    private readonly DetourMonitor _detours;
    private readonly ManagerMembership _membership;
    private readonly string _address;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private ulong _otherLeader;

    public ManagerGroup(ManagerConsensus consensus, ManagerContext context, Func<string, MethodPolicy> getPolicy)
    {
        _consensus = consensus;
        _address = context.Options.AdvertiseAddress;
        _time = context.Time;
        _logger = context.CreateLogger<SwarmManager>();
        consensus.Transport.Features = new PeerFeatures(GetOptionalFeatures(context));
        var leaders = new RaftLeaderResolver(consensus.Node, consensus.Members, context.Writer, consensus.Proposer);
        consensus.Proposer.LeaderHasChanged += OnLeaderChanged;
        _membership = CreateMembership(context, _logger);
        _forwarding = new LeaderForwarding(
            leaders,
            consensus.Connector,
            context.CreateDedicatedMailbox("forwarding"),
            consensus.Options.Forwarding,
            context.CreateLogger<LeaderForwarding>()
        )
        {
            // Raft responses are small, so a leader that cannot receive large packets would otherwise remain leader. A padded probe stalls
            // its Raft connections too, making it lose quorum.
            OnSlowCall = () => consensus.Transport.Mailbox.Observe(consensus.Transport.ProbeAsync(consensus.Node.Leader)),
            GetPolicy = getPolicy,
        };
        Mailbox roster = context.CreateDedicatedMailbox("roster");
        _detours = new DetourMonitor(consensus, _forwarding, roster, _logger);

        var statuses = new ManagerStatusUpdater(context.Statuses, consensus, context.Writer, leaders, roster, _logger)
        {
            Detours = _detours,
            Handover = new FeatureHandover(consensus, _membership, roster, _logger),
        };
        _forwarding.GetQuorumAdvice = () => statuses.QuorumAdvice;
        context.Parts.Add(statuses.Start, statuses.DisposeAsync);

        var search = new ManagerSearch(consensus, _address, context.CreateMailbox("manager-search"), _logger)
        {
            IsDemoted = () => context.Writer.Committed.Get<Api.Objects.Node>(context.NodeId)?.Spec?.DesiredRole == Api.NodeRole.Worker,
        };
        context.Parts.Add(search.Start, search.DisposeAsync);
        context.Parts.Add(static () => { }, _forwarding.DisposeAsync);
        AddSettingWatches(context);
        AddRoleManager(context);
    }

    public ManagerMembership Membership => _membership;

    public Rpc.IRpcConnector Connector => _consensus.Connector;

    public ILeaderRoutes Leaders => _forwarding;

    /// <summary>Gets whether this manager is the leader or knows which manager is.</summary>
    public bool HasLeader => _forwarding.HasLeader;

    /// <inheritdoc cref="QuorumMonitor.Advice"/>
    public string QuorumAdvice => _forwarding.GetQuorumAdvice();

    /// <inheritdoc cref="DetourMonitor.Problem"/>
    public string DetourProblem => _detours.Problem;

    public DateTimeOffset? NoLeaderSince => _forwarding.NoLeaderSince;

    /// <summary>Gets whether the replicated log is operational. If not, this manager must stop.</summary>
    public bool IsOperational => _consensus.Proposer.Failure is null;

    /// <inheritdoc cref="Raft.HardState.IsRepairing"/>
    public bool IsRepairing => _consensus.Node.IsRepairing;

    public bool IsInstallingSnapshot => _consensus.Node.IsInstallingSnapshot;

    /// <summary>Registers a callback to run if the log fails. The callback must not block.</summary>
    public void OnFailure(Action action) => _consensus.OnFailure(action);

    public void OnStarted() => _consensus.OnStarted();

    /// <summary>Waits until this manager can vote. A manager that is new or had a corrupt log must catch up first.</summary>
    public async Task WaitForVoteAsync(bool wasRepairing, CancellationToken cancellationToken)
    {
        while (IsRepairing)
        {
            await Task.Delay(RepairCheckInterval, _time, cancellationToken);
        }

        if (wasRepairing)
        {
            ConsensusLog.LogRepaired(_logger);
        }

        var canVote = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void OnMembersChanged(object? sender, EventArgs e)
        {
            if (_consensus.Node.Members.Voters.Contains(_consensus.RaftId))
            {
                canVote.TrySetResult();
            }
        }

        _consensus.Members.Changed += OnMembersChanged;
        try
        {
            OnMembersChanged(null, EventArgs.Empty);
            using (cancellationToken.Register(() => canVote.TrySetCanceled(cancellationToken)))
            {
                await canVote.Task;
            }
        }
        finally
        {
            _consensus.Members.Changed -= OnMembersChanged;
        }
    }

    public async Task<string?> FindExitedLeaderAsync() =>
        _consensus.Members.Find(Volatile.Read(ref _otherLeader)) is { } former && await _consensus.Transport.HasExitedAsync(former.Id)
            ? former.NodeId
            : null;

    public async Task<bool> HasExitedAsync(string nodeId) =>
        _consensus.Members.FindByNode(nodeId) is { } member && await _consensus.Transport.HasExitedAsync(member.RaftId);

    public async Task<bool> HasLostQuorumAsync()
    {
        ulong[] voters = [.. _consensus.Node.Members.Voters];
        Task<bool>[] checks = [.. voters.Where(id => id != _consensus.RaftId).Select(_consensus.Transport.HasExitedAsync)];
        int running = voters.Length;
        foreach (Task<bool> check in checks)
        {
            running -= await check ? 1 : 0;
        }

        return running <= voters.Length / 2;
    }

    /// <summary>Returns a view of the store that includes every change acknowledged by any manager before this call.</summary>
    public Task<StoreView> ReadAsync(CancellationToken cancellationToken) => _consensus.Proposer.ReadAsync(cancellationToken);

    /// <summary>Reads like <see cref="ReadAsync"/>, but waits for a leader as a forwarded call does.</summary>
    public async Task<StoreView> WaitAndReadAsync(CancellationToken cancellationToken)
    {
        long started = _forwarding.Time.GetTimestamp();
        while (true)
        {
            try
            {
                return await ReadAsync(cancellationToken);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.NotLeader)
            {
                if (_forwarding.Time.GetElapsedTime(started) >= LeaderForwardingOptions.LeaderWaitTimeout)
                {
                    throw _forwarding.CreateNoLeaderError(e);
                }
            }

            await _forwarding.PauseAsync(cancellationToken);
        }
    }

    /// <inheritdoc cref="RaftProposer.ConfirmLeadershipAsync"/>
    public Task ConfirmLeadershipAsync(ulong term, TimeSpan maxDelay) => _consensus.Proposer.ConfirmLeadershipAsync(term, maxDelay);

    /// <summary>Wraps leader-only services so that followers forward their calls to the leader.</summary>
    public ServiceCatalog ForwardToLeader(ServiceCatalog services)
    {
        var membership = new ServiceCatalog();
        membership.Add("docker.swarmkit.v1.RaftMembership", () =>
            RaftMembership.BindService(new RaftMembershipService(_membership, _consensus.Members))
        );
        return ServiceCatalog.Combine(services, membership).Wrap((methods, _) => _forwarding.Wrap(methods));
    }

    /// <summary>Adds the services that only other managers use.</summary>
    public ServiceCatalog ToRemoteServices(ServiceCatalog localServices)
    {
        var raft = new Lazy<IReadOnlyList<ServerServiceDefinition>>(_consensus.Bind);
        var remote = new ServiceCatalog();
        remote.Add("docker.swarmkit.v1.Raft", () => raft.Value[0]);
        remote.Add("swarm.ext.v1.RaftLink", () => raft.Value[1]);
        remote.Add("swarm.ext.v1.ManagerLocator", () =>
            Api.Ext.ManagerLocator.BindService(new ManagerLocatorService(_consensus.Members, _consensus.RaftId, _address))
        );
        return ServiceCatalog.Combine(localServices, remote);
    }

    private static IEnumerable<string> GetOptionalFeatures(ManagerContext context)
    {
        IEnumerable<string> names = context.Admission.Kinds.Features.Where(static f => f is not BuiltInFeature).Select(static f => f.Name);
        return context.Options.OrderCertificate is null ? names : names.Append("swarm.ext.v1.automatic-https");
    }

    private ManagerMembership CreateMembership(ManagerContext context, ILogger logger) =>
        new(
            context.Writer,
            _consensus.Node,
            _consensus.Members,
            _consensus.Connector,
            context.CreateMailbox("managers"),
            context.Random.NextUInt64()
        )
        {
            Replaced = (former, nodeId) => ConsensusLog.ManagerReplaced(logger, nodeId, former.Addr, former.NodeId),
        };

    private void AddSettingWatches(ManagerContext context)
    {
        Action<UnlockKeyChange> keyChanged = _consensus.OnUnlockKey;
        if (_consensus.Disk.Backup is { } snapshot)
        {
            var backup = new StateBackupWriter(snapshot, _consensus, context.Writer, context.CreateMailbox("state-backup"), _logger);
            context.Parts.Add(backup.Start, backup.DisposeAsync);
            keyChanged += _ => backup.OnKeyChanged();
        }

        ILogger logger = context.CreateLogger<UnlockKeyWatch>();
        var unlockKey = new UnlockKeyWatch(context.Writer.Feed, _consensus.Keys, context.CreateMailbox("unlock-key"), keyChanged, logger);
        context.Parts.Add(unlockKey.Start, unlockKey.DisposeAsync);

        var raftConfig = new RaftConfigWatch(context.Writer.Feed, context.CreateMailbox("raft-config"), _consensus.OnRaftConfig);
        context.Parts.Add(raftConfig.Start, raftConfig.DisposeAsync);
    }

    private void AddRoleManager(ManagerContext context)
    {
        ILogger logger = context.CreateLogger<RoleManager>();
        var roles = new RoleManager(context.Writer, _membership, _consensus.Members, context.CreateMailbox("roles"), logger)
        {
            LostManagers = _consensus.LostManagers,
        };
        context.Parts.Add(roles.Start, roles.DisposeAsync);
    }

    private void OnLeaderChanged(object? sender, EventArgs e)
    {
        ulong leader = _consensus.Node.Leader;
        if (leader != 0 && leader != _consensus.RaftId)
        {
            Volatile.Write(ref _otherLeader, leader);
        }
    }
}
