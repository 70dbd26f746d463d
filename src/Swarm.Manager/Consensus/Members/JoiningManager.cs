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
/// Joins this node to the managers of a cluster. The leader calls the new manager back before it adds the manager, so the new manager must
/// already serve <see cref="Services"/>. Thread-safe.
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
    /// <param name="mailbox">Runs the work. Also provides the clock.</param>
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

    /// <summary>Gets the options of the future manager, whose features can veto the join.</summary>
    public SwarmManagerOptions Options { get; init; } = new();

    /// <summary>Gets the bytes available to this process, or null if unknown.</summary>
    public long? MemoryLimit { get; init; }

    /// <summary>The gRPC services that other managers call during the join.</summary>
    public IReadOnlyList<ServerServiceDefinition> Services { get; }

    /// <summary>
    /// Gets whether the leader may have added this manager: a call of <see cref="JoinAsync"/> succeeded, or its result is unknown. Then
    /// keep the certificate of this node. With a new certificate, the next attempt would add a second member, and the first one would
    /// remain.
    /// </summary>
    public bool MayHaveJoined => _mayHaveJoined;

    /// <summary>
    /// Joins the cluster as a manager. Also gets the unlock key if managers are locked. A repeated call returns the same result.
    /// </summary>
    /// <param name="nodeId">The id of this node.</param>
    /// <param name="manager">The address of any manager, as HOST:PORT. That manager forwards the call to the leader.</param>
    /// <param name="ownAddress">The address at which other managers reach this manager, as HOST:PORT.</param>
    /// <param name="timeout">The timeout of each of the two calls.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns><c>Joined</c> contains the members and the Raft id of this manager. <c>Key</c> is the unlock key, or null if managers are
    /// not locked. <c>Version</c> is the version of the cluster object that contained the key.</returns>
    /// <exception cref="SwarmException">The manager rejected the request, or did not respond. The message contains the reason.</exception>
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
            // Get the key before joining. If there are SwarmKit managers, this manager counts as a voter after the join, although it is not
            // running yet. So the cluster may have no majority, and no leader that could return the key.
            GetUnlockKeyResponse key = await new CA.CAClient(connection.Invoker).GetUnlockKeyAsync(
                new GetUnlockKeyRequest(),
                CreateCallOptions(timeout, cancellationToken)
            );
            await RequirePromotionAsync(connection, nodeId, CreateCallOptions(timeout, cancellationToken));
            foreach (ManagerFeature feature in Options.CreateFeatures())
            {
                await feature.CheckJoinAsync(connection.Invoker, CreateCallOptions(timeout, cancellationToken), MemoryLimit);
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
            _mayHaveJoined |= isJoining && !IsRejection(e);
            cancellationToken.ThrowIfCancellationRequested();
            throw RpcErrors.ToSwarmException(e);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _transport.DisposeAsync();

    // Our managers send the exact error code. A manager that stops during the call responds with Unavailable, but the leader may have added
    // this manager. SwarmKit managers only send a status code.
    private static bool IsRejection(RpcException error) =>
        RpcErrors.WasNotSent(error)
        || (
            error.Trailers.GetValue(RpcErrors.CodeTrailer) is not null
                ? RpcErrors.ToSwarmException(error).Code is not (SwarmErrorCode.OutcomeUnknown or SwarmErrorCode.Unavailable)
                : error.StatusCode
                    is StatusCode.FailedPrecondition
                        or StatusCode.InvalidArgument
                        or StatusCode.PermissionDenied
                        or StatusCode.Unauthenticated
                        or StatusCode.NotFound
                        or StatusCode.Unimplemented
        );

    // A leader of SwarmKit adds each node that has the certificate of a manager. A demoted node has it until its next renewal.
    private static async Task RequirePromotionAsync(IRpcConnection connection, string nodeId, CallOptions options)
    {
        GetNodeResponse own = await new Control.ControlClient(connection.Invoker).GetNodeAsync(new() { NodeId = nodeId }, options);
        if (own.Node?.Spec?.DesiredRole != NodeRole.Manager)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"node {nodeId} was demoted to a worker. To promote it, run 'swarmctl node promote {nodeId}' first"
            );
        }
    }

    private CallOptions CreateCallOptions(TimeSpan timeout, CancellationToken cancellationToken) =>
        new(deadline: _time.GetUtcNow().UtcDateTime + timeout, cancellationToken: cancellationToken);
}
