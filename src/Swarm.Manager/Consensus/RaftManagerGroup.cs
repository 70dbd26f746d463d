// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The group of a manager with a replicated log. It forwards calls to the leader, promotes and demotes managers, and applies the settings
/// of the cluster to the log.
/// </summary>
#pragma warning disable CA1001 // StartStopList disposes the parts of this class.
internal sealed class RaftManagerGroup : IManagerGroup
#pragma warning restore CA1001
{
    private readonly ManagerConsensus _consensus;
    private readonly LeaderForwarding _forwarding;
    private readonly ManagerMembership _membership;
    private readonly string _address;
    private ulong _otherLeader;

    public RaftManagerGroup(ManagerConsensus consensus, ManagerContext context)
    {
        _consensus = consensus;
        _address = context.Options.AdvertiseAddress;
        IMailboxFactory mailboxes = context.Mailboxes;
        ILoggerFactory loggers = context.Loggers;
        StoreWriter writer = context.Writer;
        ILogger logger = loggers.CreateLogger<SwarmManager>();
        var leaders = new RaftLeaderResolver(consensus.Node, consensus.Members, writer, consensus.Proposer);
        consensus.Proposer.LeaderHasChanged += OnLeaderChanged;
        _membership = new ManagerMembership(
            writer,
            consensus.Node,
            consensus.Members,
            consensus.Connector,
            mailboxes.Create("managers"),
            context.Random.NextUInt64()
        )
        {
            Replaced = (former, nodeId) => ConsensusLog.ManagerReplaced(logger, nodeId, former.Addr, former.NodeId),
        };
        _forwarding = new LeaderForwarding(
            leaders,
            consensus.Connector,
            mailboxes.Create("forwarding"),
            consensus.Options.Forwarding,
            loggers.CreateLogger<LeaderForwarding>()
        );
        var statuses = new ManagerStatusUpdater(context.Statuses, consensus, writer, leaders, mailboxes.Create("roster"), logger);
        _forwarding.GetQuorumAdvice = () => statuses.QuorumAdvice;
        var search = new ManagerSearch(consensus, _address, mailboxes.Create("manager-search"), logger);
        var unlockKey = new UnlockKeyWatch(
            writer.Feed,
            consensus.Keys,
            mailboxes.Create("unlock-key"),
            consensus.OnUnlockKey,
            loggers.CreateLogger<UnlockKeyWatch>()
        );
        var raftConfig = new RaftConfigWatch(writer.Feed, mailboxes.Create("raft-config"), consensus.OnRaftConfig);
        var roles = new RoleManager(writer, _membership, consensus.Members, mailboxes.Create("roles"), loggers.CreateLogger<RoleManager>())
        {
            LostManagers = consensus.LostManagers,
        };
        context.Parts.Add(statuses.Start, statuses.DisposeAsync);
        context.Parts.Add(search.Start, search.DisposeAsync);
        context.Parts.Add(static () => { }, _forwarding.DisposeAsync);
        context.Parts.Add(unlockKey.Start, unlockKey.DisposeAsync);
        context.Parts.Add(raftConfig.Start, raftConfig.DisposeAsync);
        context.Parts.Add(roles.Start, roles.DisposeAsync);
    }

    public bool CanChange => true;

    public IManagerMembership Membership => _membership;

    public IReadOnlyList<string> Features => [RaftTransport.LinkFeature];

    public ILeaderRoutes Leaders => _forwarding;

    public bool HasLeader => _forwarding.HasLeader;

    public DateTimeOffset? NoLeaderSince => _forwarding.NoLeaderSince;

    public bool IsWorking => _consensus.Proposer.Failure is null;

    public void OnFailure(Action action) => _consensus.Proposer.HasFailed += (_, _) => action();

    public void OnStarted() => _consensus.OnStarted();

    public async Task WaitForVoteAsync(CancellationToken cancellationToken)
    {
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

    public async Task<string?> FindEndedLeaderAsync() =>
        _consensus.Members.Find(Volatile.Read(ref _otherLeader)) is { } former && await _consensus.Transport.HasEndedAsync(former.Id)
            ? former.NodeId
            : null;

    public async Task<bool> HasEndedAsync(string nodeId) =>
        _consensus.Members.FindByNode(nodeId) is { } member && await _consensus.Transport.HasEndedAsync(member.RaftId);

    public async Task<bool> HasLostQuorumAsync()
    {
        ulong[] voters = [.. _consensus.Node.Members.Voters];
        Task<bool>[] checks = [.. voters.Where(id => id != _consensus.RaftId).Select(_consensus.Transport.HasEndedAsync)];
        int running = voters.Length;
        foreach (Task<bool> check in checks)
        {
            running -= await check ? 1 : 0;
        }

        return running <= voters.Length / 2;
    }

    public Task<StoreView> ReadAsync(CancellationToken cancellationToken) => _consensus.Proposer.ReadAsync(cancellationToken);

    public IReadOnlyList<ServerServiceDefinition> ForwardToLeader(SecuredServices services) =>
        [
            .. services.Select(_forwarding.Wrap),
            _forwarding.Wrap(RaftMembership.BindService(new RaftMembershipService(_membership, _consensus.Members))),
        ];

    public IReadOnlyList<ServerServiceDefinition> ToRemoteServices(IReadOnlyList<ServerServiceDefinition> localServices) =>
        [
            .. localServices,
            .. _consensus.Bind(),
            Api.Ext.ManagerLocator.BindService(new ManagerLocatorService(_consensus.Members, _consensus.RaftId, _address)),
        ];

    private void OnLeaderChanged(object? sender, EventArgs e)
    {
        ulong leader = _consensus.Node.Leader;
        if (leader != 0 && leader != _consensus.RaftId)
        {
            Volatile.Write(ref _otherLeader, leader);
        }
    }
}
