// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Hosting.Lifecycle;

/// <summary>Replaces a certificate that expired while the node was offline.</summary>
internal sealed partial class ClusterEntry
{
    // Managers accept a node's most recent certificate even after it expires, so renewal only needs a reachable manager.
    private async Task<NodeCredentials> RenewExpiredAsync(NodeCredentials known, CancellationToken cancellationToken)
    {
        if (known.Role != NodeRole.Manager || !Dependencies.ManagerState.HasKeys)
        {
            // Start without a session and renew in the background. Tasks keep running in the meantime.
            LogNotValid(known);
            return known;
        }

        if (await TryRenewAsync(known, cancellationToken) is { } renewed)
        {
            return renewed;
        }

        NodeCredentials? issued = await IssueFromLogAsync(known, Dependencies.ManagerState.ReadStore(keys.Open()), cancellationToken);
        HasTemporaryCertificate = issued is not null;
        return issued ?? known;
    }

    private async Task<NodeCredentials?> TryRenewAsync(NodeCredentials known, CancellationToken cancellationToken)
    {
        IReadOnlyList<string> others = await managers.FindAsync(isRequired: false, cancellationToken);
        if (others.Count == 0)
        {
            return null;
        }

        using var limit = new CancellationTokenSource(RenewalTimeout, context.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        int next = 0;
        try
        {
            NodeCredentials renewed = await context.Enroller.RenewAsync(
                () => others[next++ % others.Count],
                new NodeCredentialsSource(known),
                new JoinOptions
                {
                    AddressCount = others.Count,
                    MaxAttempts = others.Count,
                    RetryDelay = TimeSpan.Zero,
                },
                linked.Token
            );
            Dependencies.Identity.Save(renewed);
            HostingLog.Renewed(context.Logger, renewed.NotAfter);
            return renewed;
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            // The other managers' certificates may have expired too, in which case each falls back to its own log.
            return null;
        }
    }

    // If every manager's certificate expired during an outage, none can serve renewals, but each has the root key in its log. The local
    // clock might simply be wrong, so keep the stored certificate until the cluster issues a new one.
    private async Task<NodeCredentials?> IssueFromLogAsync(NodeCredentials known, StoreView store, CancellationToken cancellationToken)
    {
        try
        {
            NodeCredentials issued = await ManagerCertificate.IssueAsync(
                Dependencies.Issuer,
                Dependencies.Manager,
                store,
                known,
                Now,
                cancellationToken
            );
            HostingLog.RenewedFromLog(context.Logger, known.NodeId, known.NotBefore, known.NotAfter, Now);
            return issued;
        }
        catch (SwarmException e)
        {
            HostingLog.NotRenewedFromLog(context.Logger, known.NodeId, known.NotBefore, known.NotAfter, e.Message.TrimEnd('.'));
            return null;
        }
    }
}
