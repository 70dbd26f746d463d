// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Promotes and demotes managers while this manager is the leader. Thread-safe.</summary>
internal sealed class RoleManager : IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);
    private readonly RoleChangeMachine _machine = new(RetryDelay);
    private readonly LeaderMachineRunner _runner;
    private readonly ManagerMembership _membership;
    private readonly RaftMemberTable _members;
    private readonly ILogger _logger;

    /// <summary>Creates a role manager. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="membership">Removes members from the Raft group.</param>
    /// <param name="members">The members of the Raft group.</param>
    /// <param name="mailbox">The mailbox that runs the state machine.</param>
    /// <param name="logger">An optional logger for errors.</param>
    public RoleManager(StoreWriter writer, ManagerMembership membership, RaftMemberTable members, Mailbox mailbox, ILogger? logger = null)
    {
        _membership = membership;
        _members = members;
        _logger = logger ?? NullLogger.Instance;
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, _logger, Execute);
    }

    /// <summary>Gets the former managers that were dropped when a new cluster was forced. They are demoted to workers.</summary>
    internal IReadOnlyList<string> LostManagers { get; init; } = [];

    /// <summary>Starts processing store and membership changes.</summary>
    public void Start()
    {
        _machine.SetLostManagers(LostManagers);
        _runner.Start();
        _members.Changed += OnMembersChanged;
        OnMembersChanged(null, EventArgs.Empty);
    }

    public ValueTask DisposeAsync()
    {
        _members.Changed -= OnMembersChanged;
        return _runner.DisposeAsync();
    }

    /// <summary>Sets the desired role to worker for a node that lost its membership without being demoted.</summary>
    internal static void Demote(IStoreTransaction tx, string nodeId)
    {
        if (tx.Get<Node>(nodeId) is { Spec.DesiredRole: NodeRole.Manager } node)
        {
            NodeSpec spec = node.Spec.Clone();
            spec.DesiredRole = NodeRole.Worker;
            tx.Update(node.WithSpec(spec));
        }
    }

    private void OnMembersChanged(object? sender, EventArgs e) =>
        _runner.Mailbox.Post(() =>
            _runner.Step(_ => _machine.OnMembers([.. _members.All.Select(static m => m.NodeId)], _membership.Learners))
        );

    private void Execute(MachineOutput output)
    {
        switch (output)
        {
            case RoleOutput.Write write:
                Post("node.role", write.NodeId, tx => Write(tx, write));
                break;
            case RoleOutput.Demote demote:
                Post("node.lost", demote.NodeId, tx => Demote(tx, demote.NodeId));
                break;
            case RoleOutput.RenewCertificate renew:
                Post("node.certificate", renew.NodeId, tx => RenewCertificate(tx, renew.NodeId));
                break;
            case RoleOutput.AddVote add:
                _runner.Mailbox.Observe(AddVoteAsync(add.NodeId));
                break;
            case RoleOutput.Remove remove:
                _runner.Mailbox.Observe(RemoveAsync(remove.NodeId));
                break;
        }
    }

    private void Post(string name, string nodeId, Action<IStoreTransaction> write) =>
        _runner.Post(name, write, (error, now) => _machine.OnWritten(nodeId, error, now));

    private static void Write(IStoreTransaction tx, RoleOutput.Write write)
    {
        if (tx.Get<Node>(write.NodeId) is { } node && node.Role != write.Role && node.Spec?.DesiredRole == write.Role)
        {
            tx.Update(node.WithRole(write.Role));
        }
    }

    // Demoted nodes normally renew their certificates unprompted. One that crashed before receiving its manager certificate still holds a
    // worker certificate, so it must be told to renew.
    private static void RenewCertificate(IStoreTransaction tx, string nodeId)
    {
        Node? node = tx.Get<Node>(nodeId);
        if (
            node?.Role == NodeRole.Worker
            && node.Certificate is { } issued
            && issued.Role == NodeRole.Manager
            && issued.Status?.State == IssuanceStatus.Types.State.Issued
        )
        {
            tx.Update(node.WithCertificate(issued.WithStatus(new IssuanceStatus { State = IssuanceStatus.Types.State.Rotate })));
        }
    }

    private async Task AddVoteAsync(string nodeId)
    {
        bool isVoter = false;
        SwarmException? error = null;
        try
        {
            isVoter = await _membership.TryAddVoteAsync(nodeId);
        }
        catch (Exception e)
        {
            // Nothing awaits this task, so report the error to RoleChangeMachine, which retries.
            error = e as SwarmException ?? new SwarmException(SwarmErrorCode.Internal, e.Message, e);
        }

        _runner.Step(now => _machine.OnVoteAdded(nodeId, isVoter, error, now));
    }

    private async Task RemoveAsync(string nodeId)
    {
        SwarmException? error = null;
        try
        {
            if (_members.FindByNode(nodeId) is { } member)
            {
                await _membership.RemoveAsync(member.RaftId);
            }
        }
        catch (Exception e)
        {
            // Nothing awaits this task, so report the error to RoleChangeMachine, which retries.
            error = e as SwarmException ?? new SwarmException(SwarmErrorCode.Internal, e.Message, e);
            if (error.Code is SwarmErrorCode.FailedPrecondition or SwarmErrorCode.Internal)
            {
                ConsensusLog.NotDemoted(_logger, nodeId, error);
            }
        }

        _runner.Step(now => _machine.OnRemoved(nodeId, error, now));
    }
}
