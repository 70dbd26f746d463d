// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Manager.Internal;

namespace Swarm.Hosting.Lifecycle;

/// <summary>
/// Delays a peer's shutdown until the leader has reassigned its vote. The node only announces that it is stopping, and the leader makes all
/// membership changes. Use only on the node's mailbox.
/// </summary>
/// <param name="context">The node context.</param>
/// <param name="manager">Runs the local manager.</param>
/// <param name="agent">Runs the node's agent.</param>
internal sealed class Handover(NodeContext context, ManagerRunner manager, AgentRunner agent)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromSeconds(2);

    // Longer than a leader election.
    private static readonly TimeSpan MaxTimeWithoutLeader = TimeSpan.FromSeconds(3);

    // Extra time to finish a promotion, since interrupting one can lose cluster state or quorum.
    private static readonly TimeSpan PromotionTime = TimeSpan.FromSeconds(5);

    private long? _started;
    private Task _beginning = Task.CompletedTask;

    /// <summary>Gets whether the node has announced its shutdown.</summary>
    public bool HasBegun => _started is not null;

    /// <summary>Announces shutdown and begins the handover. The node remains usable, and subsequent calls have no effect.</summary>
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
            HostingLog.HandoverStarting(
                context.Logger,
                GoDuration.Describe(TimeSpan.FromSeconds(Math.Ceiling(context.Dependencies.HandoverTimeout.TotalSeconds)))
            );
        }

        _beginning = manager.TransferLeadershipAsync();
    }

    /// <summary>
    /// Waits until this node's vote has been handed over or need not be, or until the timeout measured from <see cref="Begin"/> expires.
    /// </summary>
    /// <remarks>The timeout is extended if a successor has already joined.</remarks>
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

    /// <summary>
    /// Removes an ephemeral node from its cluster after its components have stopped. The leader refuses while the node is still a voter.
    /// </summary>
    /// <param name="others">The invoker for calling other managers, or null if there are none.</param>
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
            var client = new SwarmClient(others, context.Time, RemovalTimeout);

            // The node must stay listed until a successor on the same engine has adopted its workspaces.
            var own = new ListTasksRequest.Types.Filters { NodeIds = { context.Current.NodeId } };
            if ((await client.Tasks.ListAsync(own, limit.Token)).Any(TaskSettings.KeepsFiles))
            {
                return false;
            }

            // The removal is forced only because the node is still READY.
            await LeaveCheck.AskAsync(others, limit.Token);
            await client.Nodes.RemoveAsync(context.Current.NodeId, force: true, limit.Token);
            return true;
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            HostingLog.NotRemoved(context.Logger, e is SwarmException ? e.Message : "no manager responded in time");
            return false;
        }
    }

    // Even the last ephemeral manager waits, because the platform may be starting a host that can take over the state.
    private bool MustWait()
    {
        if (context.Options.DesiredManagers is not { } wanted || manager.Consensus is null)
        {
            return false;
        }

        if (context.IsEphemeral)
        {
            return true;
        }

        return manager.Manager is { } running
            && !HasLostLeader(running)
            && HandoverRules.WillHandOverVote(running.Writer.Committed, context.Current.NodeId, wanted);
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
            return "The cluster is one manager short until this host returns or the leader replaces it";
        }

        if (manager.Consensus is ManagerConsensus { Members.All.Count: 1 })
        {
            return "It has the last copy of the state. If its directory is deleted, all stored objects are lost";
        }

        return "If the other managers have a quorum, they will replace it. Otherwise, the cluster has no leader. "
            + $"{ManagerConsensus.HowToRecover}";
    }
}
