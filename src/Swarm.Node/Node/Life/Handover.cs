// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Manager.Internal;

namespace Swarm.Hosting.Life;

/// <summary>
/// Lets a peer wait at its stop until the leader has given its vote to another node. The node only announces its stop: the leader decides
/// each change. Used only in the node's mailbox.
/// </summary>
/// <param name="context">The shared objects of the node.</param>
/// <param name="manager">The manager part of the node.</param>
/// <param name="agent">The agent of the node.</param>
internal sealed class Handover(NodeContext context, ManagerRunner manager, AgentRunner agent)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromSeconds(2);

    // It is longer than a change of leader.
    private static readonly TimeSpan MaxTimeWithoutLeader = TimeSpan.FromSeconds(3);

    // A promotion that ends halfway loses the state, or the quorum.
    private static readonly TimeSpan PromotionTime = TimeSpan.FromSeconds(5);

    private long? _started;
    private Task _beginning = Task.CompletedTask;

    /// <summary>Gets whether the stop of the node was announced.</summary>
    public bool HasBegun => _started is not null;

    /// <summary>Announces the stop, and begins the handover. The application can still use the node. Further calls do nothing.</summary>
    public void Begin()
    {
        if (HasBegun || !context.Membership.HandsOverVotes || !context.StopsTasks || agent.Agent is not { } running)
        {
            return;
        }

        _started = context.Time.GetTimestamp();
        context.Mailbox.Observe(running.DrainAsync());
        if (MustWait())
        {
            HostingLog.HandoverBegins(
                context.Logger,
                GoDuration.Format(TimeSpan.FromSeconds(Math.Ceiling(context.Dependencies.HandoverTimeout.TotalSeconds)))
            );
        }

        _beginning = manager.TransferLeadershipAsync();
    }

    /// <summary>Waits until this node has no vote or can keep it, or until the timeout has passed since <see cref="Begin"/>.</summary>
    /// <remarks>A successor that has joined by then gets some more time.</remarks>
    public async Task WaitAsync()
    {
        await _beginning;
        while (_started is { } started && MustWait())
        {
            TimeSpan overdue = context.Time.GetElapsedTime(started) - context.Dependencies.HandoverTimeout;
            if (overdue >= PromotionTime || (overdue >= TimeSpan.Zero && !HasSuccessor()))
            {
                HostingLog.HandoverIncomplete(context.Logger, DescribeResult());
                return;
            }

            await Task.Delay(CheckInterval, context.Time);
        }
    }

    /// <summary>Removes an ephemeral node from its cluster, after its parts have stopped. The leader rejects this while the node has a vote.</summary>
    /// <param name="others">The calls to the other managers. Null if there are none.</param>
    /// <returns>True if the node no longer belongs to the cluster.</returns>
    public async Task<bool> TryRemoveNodeAsync(Grpc.Core.CallInvoker? others)
    {
        if (!HasBegun || !context.IsEphemeral || others is null)
        {
            return false;
        }

        try
        {
            using var limit = new CancellationTokenSource(RemovalTimeout, context.Time);
            await new SwarmClient(others, context.Time, RemovalTimeout).Nodes.RemoveAsync(context.Current.NodeId, force: true, limit.Token);
            return true;
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            HostingLog.NotRemoved(context.Logger, e is SwarmException ? e.Message : "no manager has responded in time");
            return false;
        }
    }

    // The last ephemeral manager waits, too: the platform may be starting a new host, which then gets the state.
    private bool MustWait()
    {
        if (context.Options.WantedManagers is not { } wanted || manager.Consensus is null)
        {
            return false;
        }

        if (context.IsEphemeral)
        {
            return true;
        }

        return manager.Manager is { } running
            && !HasLostLeader(running)
            && HandoverRules.WillPassOnVote(running.Writer.Committed, context.Current.NodeId, wanted);
    }

    private bool HasLostLeader(SwarmManager running) => context.Time.GetUtcNow() - running.NoLeaderSince > MaxTimeWithoutLeader;

    private bool HasSuccessor() =>
        manager.Manager is { } running
        && !HasLostLeader(running)
        && running
            .Writer.Committed.All<Node>()
            .Any(static node => node.Status?.State != NodeStatus.Types.State.Down && !node.HasAnnouncedStop());

    private string DescribeResult()
    {
        if (!context.IsEphemeral)
        {
            return "The cluster has one manager less, until this host returns or the leader replaces it";
        }

        if (manager.Consensus is ManagerConsensus { Members.All.Count: 1 })
        {
            return "It has the last copy of the state. If its directory is deleted, all stored objects are lost";
        }

        return $"If the other managers are a majority, they replace it. Otherwise the cluster has no leader. {LeaderForwarding.HowToRecover}";
    }
}
