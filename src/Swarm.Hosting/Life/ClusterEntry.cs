// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Store;

namespace Swarm.Hosting.Life;

/// <summary>
/// Loads the identity of a node, or lets the node create or join a cluster. Deletes the state of a cluster that the node leaves. Used only in
/// the node's mailbox.
/// </summary>
/// <param name="context">The shared objects of the node.</param>
/// <param name="keys">The keys that can encrypt the private key of the node.</param>
/// <param name="managers">The other managers.</param>
internal sealed class ClusterEntry(NodeContext context, NodeKeys keys, KnownManagers managers)
{
    // When all managers start after a long time, none of them can respond. So a manager waits only for a short time.
    private static readonly TimeSpan RenewalTimeout = TimeSpan.FromSeconds(10);

    // An executor that does not respond must not prevent the node from leaving.
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromSeconds(30);

    private ClusterBootstrap? _bootstrap;
    private bool _isNewCluster;

    /// <summary>Gets how the node gets a cluster according to its options, if it has none.</summary>
    public EntryKind Configured
    {
        get
        {
            if (context.Options.IsClusterOptional)
            {
                return EntryKind.None;
            }

            return context.Peers is not null || context.JoinToken.Length > 0 ? EntryKind.Join : EntryKind.Create;
        }
    }

    /// <summary>Gets whether the certificate of the last start is only in memory, because this manager has issued it itself.</summary>
    public bool HasTemporaryCertificate { get; private set; }

    private SwarmNodeDependencies Dependencies => context.Dependencies;

    private JoinToken? Token => context.JoinToken.Length > 0 ? JoinToken.Parse(context.JoinToken) : null;

    private DateTimeOffset Now => context.Time.GetUtcNow();

    /// <summary>Returns the data for the first start of the manager part. Later starts find everything in the log.</summary>
    /// <returns>The data of the cluster if this node created it, now or earlier. Otherwise null. And whether this start creates the
    /// cluster.</returns>
    public (ClusterBootstrap? Bootstrap, bool IsNewCluster) TakeBootstrap()
    {
        (ClusterBootstrap? Bootstrap, bool IsNewCluster) taken = (_bootstrap, _isNewCluster);
        _bootstrap = null;
        _isNewCluster = false;
        return taken;
    }

    /// <summary>Loads the identity from an earlier start.</summary>
    /// <exception cref="SwarmException">The identity cannot be used. The message says what to do.</exception>
    public async Task<NodeLifeInput> LoadAsync(CancellationToken cancellationToken)
    {
        if (Dependencies.Transport is KestrelNodeTransport)
        {
            KestrelNodeTransport.RequireHome();
        }

        _bootstrap = null;
        _isNewCluster = false;
        HasTemporaryCertificate = false;
        if (Dependencies.ManagerState.HasKeys)
        {
            // A locked node also reports its address.
            context.RestoreAddresses();
            keys.Open();
        }

        NodeCredentials? known = Dependencies.Identity.Load(Token);
        RequireLogToForce(known);
        if (known is null)
        {
            return new NodeLifeInput.NoIdentity();
        }

        context.RestoreAddresses();
        if (context.Peers is { } peers)
        {
            await peers.UseOwnAddressesAsync(cancellationToken);
        }

        if (known.Role == NodeRole.Manager && Dependencies.Identity.LoadRoot() is { } root)
        {
            _bootstrap = LoadCluster(known, root);
            known = _bootstrap.Node;
        }

        if (!IsValidNow(known))
        {
            known = await RenewExpiredAsync(known, cancellationToken);
        }

        context.Credentials.Replace(known);
        return new NodeLifeInput.Entered(
            Dependencies.ManagerState.HasKeys ? IdentityOrigin.LoadedAsMember : IdentityOrigin.Loaded,
            known.Role,
            HasManagerData: Dependencies.ManagerState.HasState
        );
    }

    /// <summary>
    /// Creates or joins a cluster. A node that joins saves its identity immediately. The data of a new cluster are saved when the manager
    /// part starts.
    /// </summary>
    /// <exception cref="SwarmException">The node cannot join. The message says why.</exception>
    public async Task<NodeLifeInput> CreateIdentityAsync(EntryKind kind, CancellationToken cancellationToken)
    {
        context.SaveAddresses(context.Options);

        if (await JoinAsync(kind, cancellationToken) is { } joined)
        {
            context.Credentials.Replace(joined);
            return new NodeLifeInput.Entered(IdentityOrigin.Joined, joined.Role);
        }

        ClusterBootstrap made = ClusterBootstrap.Create(Dependencies.Issuer, Dependencies.Ids, context.Time);
        HostingLog.ClusterStarts(context.Logger, made.ClusterId, made.Node.NodeId);
        _bootstrap = CreateBootstrap(made.ClusterId, made.Ca, made.Node);
        _isNewCluster = true;
        context.Credentials.Replace(made.Node);
        return new NodeLifeInput.Entered(IdentityOrigin.Created, NodeRole.Manager);
    }

    /// <summary>Finds a certificate for a running node whose certificate is not valid now, for example because its clock was corrected.</summary>
    /// <param name="store">The state of the running manager part, or null.</param>
    /// <param name="cancellationToken">Cancels the call of an external authority.</param>
    /// <returns>The stored certificate, or one that this manager has issued itself. Null if there is none.</returns>
    public async Task<NodeCredentials?> FindValidAsync(StoreView? store, CancellationToken cancellationToken)
    {
        if (Dependencies.Identity.Load(null) is { } saved && IsValidNow(saved))
        {
            return saved;
        }

        if (store is not null && context.Current.Role == NodeRole.Manager)
        {
            return await IssueFromLogAsync(context.Current, store, cancellationToken);
        }

        return null;
    }

    // A failed first start must leave nothing, so that the next start joins again. The leader removes the unused node later.
    public void DeleteIdentity()
    {
        try
        {
            Dependencies.Identity.Clear();
        }
        catch (Exception e)
        {
            HostingLog.IdentityNotDeleted(context.Logger, e.Message);
        }
    }

    // Delete the certificate last, because it identifies the cluster to which the remaining data belong.
    public async Task DeleteClusterStateAsync()
    {
        IReadOnlyList<StoredTask> tasks = await Dependencies.Tasks.LoadAsync(CancellationToken.None);
        await Dependencies.Tasks.WriteAsync([.. tasks.Select(static t => new TaskStateWrite(t.Task.Id, null))], CancellationToken.None);
        Dependencies.ManagerState.Remove();
        await RemoveWorkAsync(Dependencies.Executors);
        if (Dependencies.Agent.Networks is { } networks)
        {
            await networks.ClearAsync(CancellationToken.None);
        }

        Dependencies.Identity.Clear();
        HostingLog.Left(context.Logger, context.Credentials.Current?.NodeId ?? "", context.Credentials.Current?.Organization ?? "");
        context.ForgetCluster();
    }

    // The agent has stopped the tasks. Their containers would stay, because the next cluster does not know them.
    private async Task RemoveWorkAsync(IReadOnlyList<IExecutor> executors)
    {
        using var limit = new CancellationTokenSource(RemovalTimeout, context.Time);
        foreach (IExecutor executor in executors)
        {
            try
            {
                await executor.ReconcileAsync([], limit.Token);
            }
            catch (Exception e)
            {
                string reason =
                    e is OperationCanceledException && limit.IsCancellationRequested
                        ? $"no response within {RemovalTimeout.TotalSeconds} s"
                        : e.Message;
                HostingLog.WorkNotRemoved(context.Logger, executor.RuntimeName, reason);
            }
        }
    }

    private void RequireLogToForce(NodeCredentials? known)
    {
        if (context.ForcesNewCluster && (known?.Role != NodeRole.Manager || !Dependencies.ManagerState.HasKeys))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{context.Options.StateDirectory} contains no log of a manager. "
                    + "--force-new-cluster (in C#: SwarmNodeOptions.ForceNewCluster) needs one. "
                    + "Use the state directory of a remaining manager."
            );
        }
    }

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

    private ClusterBootstrap LoadCluster(NodeCredentials known, CertificateKeyPair root)
    {
        var ca = new ClusterCa(Dependencies.Issuer, root);

        // A manager with a log gets its new certificate from other managers, or issues it with the newest root in its log.
        if (!IsValidNow(known) && !Dependencies.ManagerState.HasState)
        {
            known = ca.IssueCredentials(known.NodeId, NodeRole.Manager, known.Organization, SwarmDefaults.NodeCertificateExpiry, Now);
            Dependencies.Identity.Save(known);
        }

        return CreateBootstrap(known.Organization, ca, known);
    }

    private ClusterBootstrap CreateBootstrap(string clusterId, ClusterCa ca, NodeCredentials node) =>
        new(clusterId, ca, ca.CreateToken(), ca.CreateToken(), node)
        {
            Spec = CreateSpec(),
            Availability = context.Options.Availability,
            UnlockKey = context.Options.AutoLock ? UnlockKey.Create(Dependencies.Issuer) : null,
            AddressPools = context.Options.AddressPools,
            SubnetSize = context.Options.SubnetSize,
            DataPathPort = context.Options.DataPathPort,
        };

    private ClusterSpec CreateSpec()
    {
        ClusterSpec spec = ClusterBootstrap.DefaultSpec;
        spec.CaConfig.ExternalCas.AddRange(context.Options.ExternalAuthorities);
        SpecValidator.Validate(spec);
        return spec;
    }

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
                new JoinOptions { MaxTries = others.Count, RetryDelay = TimeSpan.Zero },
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

    private bool IsValidNow(NodeCredentials credentials) => credentials.NotBefore <= Now && Now < credentials.NotAfter;

    private void LogNotValid(NodeCredentials known)
    {
        if (Now < known.NotBefore)
        {
            HostingLog.CertificateFromFuture(context.Logger, known.NodeId, known.NotBefore, Now);
        }
        else
        {
            HostingLog.CertificateExpired(context.Logger, known.NodeId, known.NotAfter);
        }
    }
}
