// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// A log of one manager, in memory. The cluster state is lost when the process ends, and the cluster cannot have other managers.
/// Thread-safe.
/// </summary>
public sealed class InMemoryClusterLog : ClusterLog
{
    private readonly LocalProposer? _owned;

    /// <summary>Creates an empty log.</summary>
    /// <param name="mailbox">Runs the work of the log.</param>
    public InMemoryClusterLog(Mailbox mailbox) => Writes = _owned = new LocalProposer(mailbox);

    /// <summary>Uses another log, for example a log with faults in a test.</summary>
    /// <param name="writes">Appends the writes of the store. The caller disposes it.</param>
    public InMemoryClusterLog(IProposer writes)
    {
        ArgumentNullException.ThrowIfNull(writes);
        Writes = writes;
    }

    internal override IProposer Writes { get; }

    /// <inheritdoc/>
    public override ValueTask DisposeAsync()
    {
        _owned?.Dispose();
        return ValueTask.CompletedTask;
    }

    internal override IManagerGroup Connect(ManagerContext context) => new OnlyManager(context);
}

/// <summary>The group of a manager whose log is in memory. This manager is the only member and the only possible leader.</summary>
internal sealed class OnlyManager : IManagerGroup, IManagerMembership
{
    private readonly ManagerContext _context;
    private readonly Mailbox _mailbox;

    public OnlyManager(ManagerContext context)
    {
        _context = context;
        _mailbox = context.Mailboxes.Create("managers");
        context.Parts.Add(Start, Stop);
    }

    public bool CanChange => false;

    public IManagerMembership Membership => this;

    public IReadOnlyList<string> Features => [];

    public bool HasLeader => true;

    public DateTimeOffset? NoLeaderSince => null;

    public bool IsWorking => true;

    public void OnFailure(Action action)
    {
        // A log in memory cannot fail.
    }

    public void OnStarted()
    {
        // The log starts to lead by itself.
    }

    public Task WaitForVoteAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task<StoreView> ReadAsync(CancellationToken cancellationToken) => Task.FromResult(_context.Writer.Committed);

    public IReadOnlyList<ServerServiceDefinition> ForwardToLeader(SecuredServices services) => services;

    public IReadOnlyList<ServerServiceDefinition> ToRemoteServices(IReadOnlyList<ServerServiceDefinition> localServices) => localServices;

    public Task<RaftMember> AddAsync(string nodeId, string address) =>
        Task.FromException<RaftMember>(
            new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "this manager stores the cluster state in memory, so the cluster cannot have other managers. "
                    + "Start the manager with a state directory"
            )
        );

    public Task RemoveAsync(ulong id, bool force = false) =>
        Task.FromException(new SwarmException(SwarmErrorCode.FailedPrecondition, ManagerMembership.LastManager));

    public Task<bool> TransferLeadershipAsync() => Task.FromResult(false);

    private void Start()
    {
        _context.Writer.LeadershipChanged += OnLeadershipChanged;
        UpdateStatus();
    }

    private ValueTask Stop()
    {
        _context.Writer.LeadershipChanged -= OnLeadershipChanged;
        return ValueTask.CompletedTask;
    }

    private void OnLeadershipChanged(object? sender, LeadershipChangedEventArgs e) => _mailbox.Post(UpdateStatus);

    private void UpdateStatus() =>
        _context.Statuses.Set([
            new ManagerMember(
                _context.NodeId,
                _context.Options.AdvertiseAddress,
                _context.Writer.IsLeading,
                RaftMemberStatus.Types.Reachability.Reachable
            ),
        ]);
}
