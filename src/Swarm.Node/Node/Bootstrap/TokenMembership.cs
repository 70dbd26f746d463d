// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Lifecycle;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>Membership for a node that creates a cluster by itself or joins one with a token. Use only on the node's mailbox.</summary>
/// <param name="context">The node context.</param>
/// <param name="managers">The manager addresses to join through. May be empty.</param>
/// <param name="token">The join token, or an empty string if there is none.</param>
internal sealed class TokenMembership(NodeContext context, IReadOnlyList<string> managers, string token) : Membership
{
    public override EntryKind Entry => token.Length > 0 ? EntryKind.Join : EntryKind.Create;

    public override IReadOnlyList<string> JoinAddresses => managers;

    public override string JoinToken => token;

    public override async Task<NodeCredentials?> JoinAsync(EntryKind kind, CancellationToken cancellationToken) =>
        kind == EntryKind.Join ? await JoinKnownManagerAsync(cancellationToken) : null;

    public override string GetSelectedAddress(ManagerAddress manager) => context.Addresses.Advertise.Length == 0 ? manager.Selected : "";

    public override Task<string?> FindAddressAsync(ManagerAddress manager, CancellationToken cancellationToken) =>
        Task.FromResult<string?>(NodeAddresses.GetOfferedAddress("", manager.Listen));

    private async Task<NodeCredentials> JoinKnownManagerAsync(CancellationToken cancellationToken)
    {
        bool waits = context.WaitsForCluster;
        TimeSpan timeout = waits ? context.Options.Cluster.Timeout : context.Options.StartTimeout;
        using var limit = new CancellationTokenSource(timeout, context.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        IReadOnlyList<string> addresses = FindOtherAddresses();
        string shown = string.Join(", ", addresses);
        var join = new JoinOptions { Token = Rpc.JoinToken.Parse(token), Availability = context.Options.Placement.Availability };
        join.MaxAttempts = waits ? int.MaxValue : Math.Max(join.MaxAttempts, 2 * addresses.Count);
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
        catch (SwarmException e) when (e.Reason == RetryProtocol.NoLeaderReason)
        {
            throw AddRecovery(e);
        }
    }

    // A new node can't tell a leader election from a loss of quorum.
    private static SwarmException AddRecovery(SwarmException error)
    {
        if (error.Reason != RetryProtocol.NoLeaderReason)
        {
            return error;
        }

        return new SwarmException(error.Code, $"{error.Message.TrimEnd('.')}. {ManagerConsensus.HowToRecover}", error);
    }

    // All managers may share one address list. Skip this node's address, since it isn't listening yet.
    private IReadOnlyList<string> FindOtherAddresses()
    {
        EffectiveAddresses own = context.Addresses;
        string[] others = [.. managers.Where(a => !NodeAddresses.IsAdvertised(a, own.Advertise, own.Listen))];
        return others.Length > 0 ? others : managers;
    }
}
