// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Store;

namespace Swarm.Hosting.Lifecycle;

/// <summary>
/// Loads the node's identity, creates or joins a cluster, and deletes cluster state when the node leaves. Use only on the node's mailbox.
/// </summary>
/// <param name="context">The node context.</param>
/// <param name="keys">The keys used to encrypt the node's private key.</param>
/// <param name="managers">The other managers.</param>
internal sealed partial class ClusterEntry(NodeContext context, NodeKeys keys, KnownManagers managers)
{
    // Kept short, because no manager can respond when they all restart after a long outage.
    private static readonly TimeSpan RenewalTimeout = TimeSpan.FromSeconds(10);

    // An executor that does not respond must not prevent the node from leaving.
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromSeconds(30);

    // Kept short, because removed nodes' certificates stay blocklisted until they expire, and every deployment removes all ephemeral nodes.
    private static readonly TimeSpan EphemeralCertificateExpiry = TimeSpan.FromDays(7);

    private ClusterBootstrap? _bootstrap;
    private bool _isNewCluster;

    /// <summary>Gets whether the node is configured to create a cluster, join one or do neither when it has none.</summary>
    public EntryKind Configured => context.Options.Cluster.IsOptional ? EntryKind.None : context.Membership.Entry;

    /// <summary>Gets whether this manager issued its own certificate at the last start and holds it only in memory.</summary>
    public bool HasTemporaryCertificate { get; private set; }

    private SwarmNodeDependencies Dependencies => context.Dependencies;

    private JoinToken? Token => context.Membership.JoinToken.Length > 0 ? JoinToken.Parse(context.Membership.JoinToken) : null;

    private DateTimeOffset Now => context.Time.GetUtcNow();

    /// <summary>Returns and clears the bootstrap data for the manager's first start. Later starts read everything from the log.</summary>
    /// <returns>
    /// The bootstrap data (null unless this node is the cluster's creator), and whether the cluster is being created by this start.
    /// </returns>
    public (ClusterBootstrap? Bootstrap, bool IsNewCluster) TakeBootstrap()
    {
        (ClusterBootstrap? Bootstrap, bool IsNewCluster) taken = (_bootstrap, _isNewCluster);
        _bootstrap = null;
        _isNewCluster = false;
        return taken;
    }

    /// <summary>Loads the identity saved by a previous run.</summary>
    /// <exception cref="SwarmException">The identity cannot be used. The message says what to do.</exception>
    public async Task<NodeLifecycleInput> LoadAsync(CancellationToken cancellationToken)
    {
        if (Dependencies.Transport is KestrelNodeTransport)
        {
            KestrelNodeTransport.RequireHomeDirectory();
        }

        _bootstrap = null;
        _isNewCluster = false;
        HasTemporaryCertificate = false;
        if (CanReplaceLostKeys())
        {
            Dependencies.ManagerState.ReplaceKeys();
        }

        if (Dependencies.ManagerState.HasKeys)
        {
            // Restore addresses before opening the keys, so that a locked node can still report its address.
            context.RestoreAddresses();
            keys.Open();
        }

        NodeCredentials? known = Dependencies.Identity.Load(Token);
        RequireLogForForcedCluster(known);
        if (known is null)
        {
            return new NodeLifecycleInput.NoIdentity();
        }

        bool isSingleHost =
            Dependencies.Storage.RefusesDurableState
            && Configured == EntryKind.Create
            && known.Role == NodeRole.Manager
            && Dependencies.ManagerState.FindRaftIdInMultiManagerCluster(known.NodeId) == 0;
        if (isSingleHost)
        {
            RequireDurableStorage();
        }

        context.RestoreAddresses();
        await context.Membership.SelectLocalAddressesAsync(cancellationToken);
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
        return new NodeLifecycleInput.Entered(
            Dependencies.ManagerState.HasKeys ? IdentityOrigin.LoadedAsMember : IdentityOrigin.Loaded,
            known.Role,
            HasManagerData: Dependencies.ManagerState.HasState
        );
    }

    /// <summary>
    /// Creates or joins a cluster. A joining node saves its identity immediately, whereas a new cluster is saved when the manager starts.
    /// </summary>
    /// <exception cref="SwarmException">The node cannot join. The message says why.</exception>
    public async Task<NodeLifecycleInput> CreateIdentityAsync(EntryKind kind, CancellationToken cancellationToken)
    {
        context.SaveAddresses(context.Addresses);

        if (await context.Membership.JoinAsync(kind, cancellationToken) is { } joined)
        {
            context.Credentials.Replace(joined);
            return new NodeLifecycleInput.Entered(IdentityOrigin.Joined, joined.Role);
        }

        if (!context.Options.Cluster.CanCreate)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{context.Options.StateDirectory} does not contain a cluster node, and --no-new-cluster (in C#: "
                    + "SwarmNodeOptions.Cluster.CanCreate = false) prevents creating a new cluster. To rejoin after losing this directory, "
                    + "set --join-addr and --join-token (in C#: SwarmNodeOptions.Cluster.JoinAddress and JoinToken)."
            );
        }

        if (!string.IsNullOrEmpty(context.Options.Placement.ReservedFor))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "a reserved node cannot create a cluster, because untrusted code must not run beside the cluster's keys. Create the "
                    + "cluster without it, and set --join-addr and --join-token (in C#: SwarmNodeOptions.Cluster.JoinAddress and "
                    + "JoinToken, instead of Peers)."
            );
        }

        RequireDurableStorage();
        if (Configured == EntryKind.Create && context.HasConfiguredMembership)
        {
            await FormerClusterCheck.RunAsync(context, cancellationToken);
        }

        ClusterBootstrap made = ClusterBootstrap.Create(Dependencies.Issuer, Dependencies.Ids, context.Time);
        HostingLog.ClusterStarting(context.Logger, made.ClusterId, made.Node.NodeId);
        _bootstrap = CreateBootstrap(made.ClusterId, made.Ca, made.Node);
        _isNewCluster = true;
        context.Credentials.Replace(made.Node);
        return new NodeLifecycleInput.Entered(IdentityOrigin.Created, NodeRole.Manager);
    }

    /// <summary>Finds a replacement when a running node's certificate becomes invalid, for example after a clock correction.</summary>
    /// <param name="store">The local manager's state, or null if it is not running.</param>
    /// <param name="cancellationToken">Cancels any request to an external CA.</param>
    /// <returns>The stored certificate, one issued by this manager, or null if neither is available.</returns>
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

    // Clean up after a failed first start so that the next one joins from scratch. The leader removes the orphaned node later.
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

    // Delete the certificate last, because it identifies which cluster any remaining data belongs to.
    public async Task DeleteClusterStateAsync()
    {
        await Dependencies.Tasks.ClearAsync(CancellationToken.None);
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

    // Remove the stopped tasks' containers, which would otherwise leak because the next cluster doesn't know about them.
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

    private bool CanReplaceLostKeys()
    {
        try
        {
            return !context.ForcesNewCluster
                && Dependencies.ManagerState.HasLostKeys()
                && Dependencies.Identity.Load(Token) is { } known
                && Dependencies.ManagerState.FindRaftIdInMultiManagerCluster(known.NodeId) != 0;
        }
        catch (SwarmException)
        {
            // On a locked manager, the lost keys also encrypt the node's private key. Let startup report the first error.
            return false;
        }
    }

    private void RequireDurableStorage()
    {
        if (Dependencies.Storage.RefusesNewCluster && context.DurableState.Count > 0)
        {
            throw StateStorage.CreateRefusal(Dependencies.ManagerState.Path, string.Join(" and ", context.DurableState));
        }
    }

    private void RequireLogForForcedCluster(NodeCredentials? known)
    {
        if (context.ForcesNewCluster && (known?.Role != NodeRole.Manager || !Dependencies.ManagerState.HasKeys))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{context.Options.StateDirectory} contains no manager log, which --force-new-cluster (in C#: "
                    + "SwarmNodeOptions.Recovery.ForceNewCluster) requires. Use the state directory of a surviving manager."
            );
        }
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
            Availability = context.Options.Placement.Availability,
            UnlockKey = context.Options.NewCluster.AutoLock ? UnlockKey.Create(Dependencies.Issuer) : null,
            AddressPools = context.Options.NewCluster.AddressPools,
            SubnetSize = context.Options.NewCluster.SubnetSize,
            DataPathPort = context.Options.NewCluster.DataPathPort,
        };

    private ClusterSpec CreateSpec()
    {
        ClusterSpec spec = ClusterBootstrap.DefaultSpec;
        spec.CaConfig.ExternalCas.AddRange(context.Options.NewCluster.ExternalCas);
        if (context.IsEphemeral)
        {
            spec.CaConfig.NodeCertExpiry = Google.Protobuf.WellKnownTypes.Duration.FromTimeSpan(EphemeralCertificateExpiry);
        }

        SpecValidator.Validate(spec);
        return spec;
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
