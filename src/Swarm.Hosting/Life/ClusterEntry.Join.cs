// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Life;

/// <summary>Joins an existing cluster.</summary>
internal sealed partial class ClusterEntry
{
    // Returns null if this node creates the cluster.
    private async Task<NodeCredentials?> JoinAsync(EntryKind kind, CancellationToken cancellationToken)
    {
        if (context.Peers is { } peers)
        {
            return await peers.JoinAsync(cancellationToken);
        }

        return kind == EntryKind.Join ? await JoinKnownManagerAsync(cancellationToken) : null;
    }

    private async Task<NodeCredentials> JoinKnownManagerAsync(CancellationToken cancellationToken)
    {
        bool waits = context.WaitsForCluster;
        TimeSpan timeout = waits ? context.Options.ClusterTimeout : context.Options.StartTimeout;
        using var limit = new CancellationTokenSource(timeout, context.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        IReadOnlyList<string> addresses = FindOtherAddresses();
        string shown = string.Join(", ", addresses);
        var join = new JoinOptions { Token = Token, Availability = context.Options.Availability };
        join.MaxTries = waits ? int.MaxValue : Math.Max(join.MaxTries, 2 * addresses.Count);
        string problem = "";
        join.CallFailed = error =>
        {
            problem = $": {AddRecovery(error).Message}";
            context.ReportWait($"the node cannot join yet{problem}");
        };
        try
        {
            return await context.JoinAsync(addresses, join, linked.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                $"the node could not join at {shown} within {timeout.TotalSeconds:0} s{problem}"
            );
        }
        catch (SwarmException e) when (e.Reason == LeaderForwarding.NoLeaderReason)
        {
            throw AddRecovery(e);
        }
    }

    // A new node cannot know whether the cluster is electing a leader, or has lost its majority.
    private static SwarmException AddRecovery(SwarmException error)
    {
        if (error.Reason != LeaderForwarding.NoLeaderReason)
        {
            return error;
        }

        return new SwarmException(error.Code, $"{error.Message.TrimEnd('.')}. {LeaderForwarding.HowToRecover}", error);
    }

    // All managers can have the same list. Nothing listens at the address of this node yet.
    private IReadOnlyList<string> FindOtherAddresses()
    {
        SwarmNodeOptions options = context.Options;
        string[] others = [.. context.JoinAddresses.Where(a => !NodeAddresses.IsAdvertised(a, options.Advertise, options.Listen))];
        return others.Length > 0 ? others : context.JoinAddresses;
    }
}
