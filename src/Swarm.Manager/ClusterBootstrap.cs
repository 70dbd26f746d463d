// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The initial state of a new cluster: its CA, join tokens, network settings and first manager's identity. The first manager writes it when
/// it becomes leader, unless the store already has a cluster. Immutable and thread-safe. Contains secrets.
/// </summary>
public sealed class ClusterBootstrap
{
    private readonly IReadOnlyList<ByteString> _networkSecrets;

    /// <summary>Creates bootstrap data from existing keys and tokens.</summary>
    /// <param name="clusterId">The cluster ID, which certificates carry in their organization field.</param>
    /// <param name="ca">The certificate authority, with its private key.</param>
    /// <param name="workerToken">The join token for workers.</param>
    /// <param name="managerToken">The join token for managers.</param>
    /// <param name="node">The first manager's node certificate.</param>
    /// <exception cref="ArgumentException">
    /// The certificate is not a manager certificate for this cluster, or a token does not match the CA.
    /// </exception>
    public ClusterBootstrap(string clusterId, ClusterCa ca, JoinToken workerToken, JoinToken managerToken, NodeCredentials node)
    {
        ArgumentException.ThrowIfNullOrEmpty(clusterId);
        ArgumentNullException.ThrowIfNull(ca);
        ArgumentNullException.ThrowIfNull(workerToken);
        ArgumentNullException.ThrowIfNull(managerToken);
        ArgumentNullException.ThrowIfNull(node);
        if (node.Organization != clusterId || node.Role != NodeRole.Manager)
        {
            throw new ArgumentException($"The node certificate must be a manager certificate of cluster {clusterId}.", nameof(node));
        }

        if (!workerToken.Matches(ca.CertificatePem) || !managerToken.Matches(ca.CertificatePem))
        {
            throw new ArgumentException("The join tokens must contain the digest of the root certificate.", nameof(workerToken));
        }

        ClusterId = clusterId;
        Ca = ca;
        WorkerToken = workerToken;
        ManagerToken = managerToken;
        Node = node;
        _networkSecrets = NetworkKeyRing.CreateSecrets(ca.CreateSecret);
    }

    /// <summary>The cluster ID.</summary>
    public string ClusterId { get; }

    /// <summary>The cluster's certificate authority.</summary>
    public ClusterCa Ca { get; }

    /// <summary>The join token for workers. Used only if the store has no cluster yet.</summary>
    public JoinToken WorkerToken { get; }

    /// <summary>The join token for managers. Used only if the store has no cluster yet.</summary>
    public JoinToken ManagerToken { get; }

    /// <summary>The certificate and private key of the first manager's node.</summary>
    public NodeCredentials Node { get; }

    /// <summary>Gets a new copy of the default cluster spec, which can be modified before the manager starts.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static ClusterSpec DefaultSpec =>
        new()
        {
            Annotations = new Annotations { Name = SwarmDefaults.ClusterName },
            Orchestration = new OrchestrationConfig { TaskHistoryRetentionLimit = SwarmDefaults.TaskHistoryRetentionLimit },
            Raft = new RaftConfig
            {
                SnapshotInterval = 10_000,
                KeepOldSnapshots = 0,
                LogEntriesForSlowFollowers = 500,
                HeartbeatTick = 1,
                ElectionTick = 10,
            },
            Dispatcher = new DispatcherConfig { HeartbeatPeriod = Duration.FromTimeSpan(SwarmDefaults.HeartbeatPeriod) },
            CaConfig = new CAConfig { NodeCertExpiry = Duration.FromTimeSpan(SwarmDefaults.NodeCertificateExpiry) },
            TaskDefaults = new TaskDefaults(),
            EncryptionConfig = new EncryptionConfig(),
        };

    /// <summary>The initial cluster spec. The default is <see cref="DefaultSpec"/>.</summary>
    public ClusterSpec Spec { get; init; } = DefaultSpec;

    /// <summary>
    /// The cluster's unlock key. Setting it enables manager autolock from the start, regardless of <see cref="Spec"/>. The default is null.
    /// </summary>
    public UnlockKey? UnlockKey { get; init; }

    /// <summary>The first manager's initial availability. The default is active, which lets it run tasks.</summary>
    public NodeSpec.Types.Availability Availability { get; init; } = NodeSpec.Types.Availability.Active;

    /// <summary>
    /// The ranges from which IPv4 subnets are allocated, such as <c>10.20.0.0/16</c>. The default is
    /// <see cref="ClusterNetworkRules.DefaultPool"/>.
    /// </summary>
    public IReadOnlyList<string> AddressPools { get; init; } = [ClusterNetworkRules.DefaultPool];

    /// <summary>The prefix length of subnets allocated from <see cref="AddressPools"/>, from 8 to 29. The default is 24.</summary>
    public int SubnetSize { get; init; } = ClusterNetworkRules.DefaultSubnetSize;

    /// <summary>The UDP port for traffic between tasks on different nodes, from 1024 to 49151. The default is 4789.</summary>
    public int DataPathPort { get; init; } = (int)ClusterNetworkRules.DefaultTunnelPort;

    /// <summary>Creates bootstrap data with newly generated keys, tokens and IDs.</summary>
    /// <param name="issuer">Creates keys and certificates.</param>
    /// <param name="ids">Generates the cluster and node IDs.</param>
    /// <param name="time">The clock used for certificate validity periods.</param>
    /// <returns>The bootstrap data for the first manager.</returns>
    public static ClusterBootstrap Create(CertificateIssuer issuer, IIdGenerator ids, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(ids);
        ArgumentNullException.ThrowIfNull(time);
        DateTimeOffset now = time.GetUtcNow();
        ClusterCa ca = ClusterCa.Create(issuer, now);
        string clusterId = ids.NewId();
        NodeCredentials node = ca.IssueCredentials(ids.NewId(), NodeRole.Manager, clusterId, SwarmDefaults.NodeCertificateExpiry, now);
        return new ClusterBootstrap(clusterId, ca, ca.CreateToken(), ca.CreateToken(), node);
    }

    /// <summary>Validates the network settings.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: a setting is not valid.</exception>
    internal void Validate()
    {
        ClusterNetworkRules.ValidatePools(AddressPools, SubnetSize);
        ClusterNetworkRules.ValidateTunnelPort(DataPathPort);
    }

    internal void WriteTo(IStoreTransaction transaction)
    {
        if (!transaction.All<Cluster>().Any())
        {
            transaction.Create(NetworkKeyRing.Renew(NewCluster(), _networkSecrets, replaceOldest: false));
            if (transaction.Get<Node>(Node.NodeId) is null)
            {
                transaction.Create(NewNode());
            }
        }
    }

    private Cluster NewCluster() =>
        new()
        {
            Id = ClusterId,
            Spec = UnlockKey is null ? Spec : Spec.WithEncryptionConfig(new EncryptionConfig { AutoLockManagers = true }),
            UnlockKeys = { UnlockKey is null ? [] : [ClusterKeys.ToMessage(UnlockKey)] },
            RootCa = new RootCA
            {
                CaKey = Ca.KeyPem,
                CaCert = Ca.CertificatePem,
                CaCertHash = Ca.Digest,
                JoinTokens = new JoinTokens { Worker = WorkerToken.Text, Manager = ManagerToken.Text },
            },
            DefaultAddressPool = { AddressPools },
            SubnetSize = (uint)SubnetSize,
            VXLANUDPPort = (uint)DataPathPort,
        };

    private Node NewNode() =>
        new()
        {
            Id = Node.NodeId,
            Role = NodeRole.Manager,
            Spec = new NodeSpec
            {
                Annotations = new Annotations(),
                DesiredRole = NodeRole.Manager,
                Membership = NodeSpec.Types.Membership.Accepted,
                Availability = Availability,
            },
            Status = new NodeStatus { State = NodeStatus.Types.State.Unknown },
            Certificate = new Certificate
            {
                Role = NodeRole.Manager,
                Cn = Node.NodeId,
                Certificate_ = Node.Pair.CertificatePem,
                Status = new IssuanceStatus { State = IssuanceStatus.Types.State.Issued },
            },
            VXLANUDPPort = (uint)DataPathPort,
        };
}
