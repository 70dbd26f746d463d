// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Reflection;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Manager.Internal;

/// <summary>
/// Joins this node to a cluster as a manager. The leader calls back before admitting it, so the node must already be serving
/// <see cref="Services"/>. This type is thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JoiningManager : IAsyncDisposable
{
    private readonly RaftTransport _transport;
    private readonly IRpcConnector _connector;
    private readonly TimeProvider _time;
    private volatile bool _mayHaveJoined;

    /// <summary>Creates a joining manager. Serve its <see cref="Services"/>, then call <see cref="JoinAsync"/>.</summary>
    /// <param name="connector">Connects to other managers with this node's certificate.</param>
    /// <param name="mailbox">The mailbox that runs the work and provides the clock.</param>
    public JoiningManager(IRpcConnector connector, Mailbox mailbox)
    {
        ArgumentNullException.ThrowIfNull(connector);
        ArgumentNullException.ThrowIfNull(mailbox);
        _connector = connector;
        _time = mailbox.Time;
        var noMembers = new RaftMemberTable();
        _transport = new RaftTransport(noMembers, connector, mailbox, mailbox);
        var health = new HealthService();
        health.SetStatus(HealthService.Raft, HealthCheckResponse.Types.ServingStatus.Serving);
        string version = typeof(JoiningManager).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
            ?? "";
        Services =
        [
            Health.BindService(health),
            Api.Ext.Peer.BindService(new PeerService(version, [RaftTransport.LinkFeature])),
            .. new RaftReceiver(noMembers, _transport, static () => null).Bind(),
        ];
    }

    /// <summary>Gets the options for the new manager, whose features can veto the join.</summary>
    public SwarmManagerOptions Options { get; init; } = new();

    /// <summary>Gets the memory available to this process in bytes, or null if unknown.</summary>
    public long? MemoryLimit { get; init; }

    /// <summary>Gets the gRPC services that other managers call during the join.</summary>
    public IReadOnlyList<ServerServiceDefinition> Services { get; }

    /// <summary>
    /// Gets whether a call to <see cref="JoinAsync"/> succeeded or had an unknown outcome. If so, keep the node's certificate: retrying
    /// with a new one would add a second member and orphan the first.
    /// </summary>
    public bool MayHaveJoined => _mayHaveJoined;

    /// <summary>Joins the cluster as a manager and fetches the unlock key if managers are locked. The call is idempotent.</summary>
    /// <param name="nodeId">This node's ID.</param>
    /// <param name="manager">The address of any manager, as HOST:PORT. That manager forwards the call to the leader.</param>
    /// <param name="ownAddress">This manager's advertised address, as HOST:PORT.</param>
    /// <param name="timeout">The timeout for each RPC.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns><c>Joined</c> contains the members and the Raft id of this manager. <c>Key</c> is the unlock key, or null if managers are
    /// not locked. <c>Version</c> is the version of the cluster object that contained the key.</returns>
    /// <exception cref="SwarmException">The manager rejected the request or did not respond.</exception>
    public async Task<(JoinResponse Joined, UnlockKey? Key, ulong Version)> JoinAsync(
        string nodeId,
        string manager,
        string ownAddress,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        await using IRpcConnection connection = _connector.Connect(manager, SwarmRoleNames.Manager);
        bool isJoining = false;
        try
        {
            // Fetch the key before joining. With SwarmKit managers present, this manager becomes a voter before it is running, which can
            // break quorum and leave no leader to return the key.
            GetUnlockKeyResponse key = await new CA.CAClient(connection.Invoker).GetUnlockKeyAsync(
                new GetUnlockKeyRequest(),
                CreateCallOptions(timeout, cancellationToken)
            );
            await RequirePromotionAsync(connection, nodeId, CreateCallOptions(timeout, cancellationToken));
            foreach (ManagerFeature feature in Options.CreateFeatures())
            {
                if (feature.Declared.CheckJoin is { } checkJoin)
                {
                    await checkJoin(connection.Invoker, CreateCallOptions(timeout, cancellationToken), MemoryLimit);
                }
            }

            isJoining = true;
            JoinResponse joined = await new RaftMembership.RaftMembershipClient(connection.Invoker).JoinAsync(
                new JoinRequest { Addr = ownAddress },
                CreateCallOptions(timeout, cancellationToken)
            );
            _mayHaveJoined = true;
            return (joined, key.UnlockKey.IsEmpty ? null : UnlockKey.FromBytes(key.UnlockKey.Span), key.Version?.Index ?? 0);
        }
        catch (RpcException e)
        {
            _mayHaveJoined |= isJoining && RpcErrors.Classify(e) == CallFailure.Unknown;
            cancellationToken.ThrowIfCancellationRequested();
            throw RpcErrors.ToSwarmException(e);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _transport.DisposeAsync();

    // A SwarmKit leader admits any node with a manager certificate, which a demoted node keeps until its next renewal.
    private static async Task RequirePromotionAsync(IRpcConnection connection, string nodeId, CallOptions options)
    {
        GetNodeResponse own = await new Control.ControlClient(connection.Invoker).GetNodeAsync(new() { NodeId = nodeId }, options);
        if (own.Node?.Spec?.DesiredRole != NodeRole.Manager)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"node {nodeId} was demoted to a worker. Promote it first with 'swarmctl node promote {nodeId}' (in C#: Nodes.UpdateAsync)"
            );
        }
    }

    private CallOptions CreateCallOptions(TimeSpan timeout, CancellationToken cancellationToken) =>
        new(deadline: _time.GetUtcNow().UtcDateTime + timeout, cancellationToken: cancellationToken);
}
