// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Hosting.Life;

/// <summary>Replaces a certificate that expired while the node did not run.</summary>
internal sealed partial class ClusterEntry
{
    // The managers accept the last certificate of a node, also after it has expired. So the node only needs a manager that responds.
    private async Task<NodeCredentials> RenewExpiredAsync(NodeCredentials known, CancellationToken cancellationToken)
    {
        if (known.Role != NodeRole.Manager || !Dependencies.ManagerState.HasKeys)
        {
            // The node starts without a session, and renews the certificate in the background. Its tasks continue in the meantime.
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
                    MaxTries = others.Count,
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
            // The other managers may be in the same situation. Then each manager uses its own log.
            return null;
        }
    }

    // All managers may have been off for longer than their certificates are valid. Then no manager can renew certificates, but each manager
    // has the root key in its log.
    // The clock of this machine can also be wrong. So the stored certificate stays until the cluster has issued a new one.
    private async Task<NodeCredentials?> IssueFromLogAsync(NodeCredentials known, StoreView store, CancellationToken cancellationToken)
    {
        try
        {
            NodeCredentials issued = await ManagerCertificate.IssueAsync(
                Dependencies.Issuer,
                Dependencies.Manager.ExternalAuthority,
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
