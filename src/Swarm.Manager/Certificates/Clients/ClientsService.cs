// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that creates, lists and revokes clients: applications that can call the control API without being nodes. Only managers
/// may call this service. Thread-safe.
/// </summary>
internal sealed class ClientsService : Api.Ext.Clients.ClientsBase
{
    /// <summary>The name of this feature in <c>Peer.Capabilities</c>.</summary>
    public const string Feature = "clients";

    // The maximum number of clients that are neither revoked nor expired.
    private const int MaxClients = 1000;
    private const int MaxPools = 256;
    private const int MaxPoolNameLength = 256;
    private const int MaxSandboxes = 10_000;

    private static readonly TimeSpan MinValidity = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxValidity = TimeSpan.FromDays(3650);

    private readonly StoreWriter _writer;
    private readonly CertificateIssuer _issuer;
    private readonly TimeProvider _time;
    private readonly ManagerStatusList _managers;
    private readonly StateReader _state;
    private readonly ILogger _logger;
    private readonly ExternalSigner _external;
    private readonly ClusterCaCache _caCache;

    /// <summary>Creates the service.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="issuer">Signs certificates. The signing key comes from the cluster object in the store.</param>
    /// <param name="time">The clock used for certificate validity periods.</param>
    /// <param name="managers">The managers, whose addresses are given to new clients.</param>
    /// <param name="read">
    /// Reads the state for list calls. Must be linearizable if there are multiple managers. Defaults to the writer's committed state.
    /// </param>
    /// <param name="logger">An optional logger that records each client created or revoked.</param>
    /// <param name="external">The client for external CAs, or null if they are not supported.</param>
    public ClientsService(
        StoreWriter writer,
        CertificateIssuer issuer,
        TimeProvider time,
        ManagerStatusList managers,
        Func<CancellationToken, Task<StoreView>>? read = null,
        ILogger? logger = null,
        IExternalCaClient? external = null
    )
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(issuer);
        ArgumentNullException.ThrowIfNull(time);
        ArgumentNullException.ThrowIfNull(managers);
        _writer = writer;
        _issuer = issuer;
        _time = time;
        _managers = managers;
        _state = new StateReader(writer, read ?? (_ => Task.FromResult(_writer.Committed)));
        _logger = logger ?? NullLogger.Instance;
        _caCache = new ClusterCaCache(issuer);
        _external = new ExternalSigner(external, issuer);
    }

    public override async Task<CreateClientResponse> Create(CreateClientRequest request, ServerCallContext context)
    {
        TimeSpan validity = CheckRequest(request);
        string[] addresses = [.. _managers.Members.Select(static m => m.Addr).Where(static a => a.Length > 0)];
        if (addresses.Length == 0)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                "the leader does not know the managers' addresses yet. Try again in a moment"
            );
        }

        // Sign first. If the client cannot be stored, nobody receives the certificate.
        Cluster cluster = ClientRecords.GetCluster(_writer.Committed);
        DateTimeOffset now = _time.GetUtcNow();

        // Node IDs hash the CSR without this prefix. If a client shared a node's ID, revoking it would also block the node.
        byte[] source = [.. "client "u8, .. request.Csr.Span];
        string id = SwarmId.Format(SHA256.HashData(source).AsSpan(0, SwarmId.RandomBytes));
        ByteString certificate = await SignAsync(request, cluster, id, validity, now, context.CancellationToken);
        var client = new ClientInfo
        {
            Id = id,
            Name = request.Name,
            ReadOnly = request.ReadOnly && !request.Restricted && request.Sandboxes is null,
            Restricted = request.Restricted && request.Sandboxes is null,
            Gateway = request is { Gateway: true, ReadOnly: true, Restricted: false, Sandboxes: null },
            Sandboxes = request.Sandboxes,
            CreatedAt = Timestamp.FromDateTimeOffset(now),
            ExpiresAt = Timestamp.FromDateTimeOffset(_issuer.ReadSubject(certificate).NotAfter),
            CertificateDigest = PemCertificates.GetDigest(certificate),
            RootDigest = ClusterCaLoader.GetNewestRootDigest(cluster),
        };
        var created = new CreateClientResponse
        {
            Client = client,
            Certificate = certificate,
            RootCertificate = ClusterCaLoader.GetClientRoots(cluster),
            Managers = { addresses },
        };
        CreateClientResponse response = await _writer.SubmitAsync<CreateClientResponse>(
            "CreateClient",
            tx =>
            {
                CreateClientResponse first = Receipts.WriteOnce(tx, context, () =>
                {
                    ClientRecords.Create(tx, client, MaxClients);
                    return created;
                });
                return _ => first;
            },
            context.CancellationToken
        );
        ClientsLog.Created(_logger, client.Name, client.Id, DescribeAccess(client), client.ExpiresAt.ToTime());
        return response;
    }

    public override async Task<ListClientsResponse> List(ListClientsRequest request, ServerCallContext context)
    {
        return new ListClientsResponse { Clients = { ClientRecords.GetAll(await _state.ReadAsync(context)) } };
    }

    public override async Task<RevokeClientResponse> Revoke(RevokeClientRequest request, ServerCallContext context)
    {
        if (request.Client.Length == 0)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "a client name or ID is required");
        }

        RevokeClientResponse response = await _writer.SubmitAsync<RevokeClientResponse>(
            "RevokeClient",
            tx =>
            {
                RevokeClientResponse revoked = Receipts.WriteOnce(tx, context, () =>
                    new RevokeClientResponse { Client = ClientRecords.Revoke(tx, request.Client) }
                );
                return _ => revoked;
            },
            context.CancellationToken
        );
        ClientsLog.Revoked(_logger, response.Client.Name, response.Client.Id);
        return response;
    }

    private static string DescribeAccess(ClientInfo client) =>
        client switch
        {
            { Sandboxes: not null } => "use only its own sandboxes in",
            { Restricted: true } => "make restricted calls to",
            { Gateway: true } => "act as a gateway to",
            { ReadOnly: true } => "read",
            _ => "read and modify",
        };

    private static void CheckAccess(SandboxAccess access)
    {
        if (access.Pools.Count is 0 or > MaxPools || !access.Pools.All(static pool => UntrustedText.IsPrintable(pool, MaxPoolNameLength)))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"a sandbox-only client needs 1 to {MaxPools} pool names, each with 1 to {MaxPoolNameLength} printable characters"
            );
        }

        if (access.MaxSandboxes is < 1 or > MaxSandboxes)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"a client's sandbox limit must be between 1 and {MaxSandboxes}");
        }
    }

    private async Task<ByteString> SignAsync(
        CreateClientRequest request,
        Cluster cluster,
        string id,
        TimeSpan validity,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        string unit = request switch
        {
            { Sandboxes: not null } => SwarmRoleNames.SandboxClient,
            { Restricted: true } => SwarmRoleNames.RestrictedClient,
            { ReadOnly: true } => SwarmRoleNames.ReadOnlyClient,
            _ => SwarmRoleNames.Client,
        };
        if (ExternalSigner.GetAddresses(cluster).Count == 0)
        {
            return _caCache
                .Get(cluster, FormerRoots.Read(_writer.Committed))
                .IssueClientCertificate(request.Csr, id, unit, cluster.Id, validity, now);
        }

        // The external CA chooses the validity period.
        var external = new ExternalCertificateRequest(request.Csr, new CertificateSubject(cluster.Id, unit, id), []);
        return await _external.SignAsync(cluster, FormerRoots.Read(_writer.Committed), external, now, cancellationToken);
    }

    private TimeSpan CheckRequest(CreateClientRequest request)
    {
        if (!ObjectNaming.IsSecretName(request.Name))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{request.Name}' is not a valid client name. Use 1 to {ObjectNaming.MaxSecretName} letters, digits, '-', '_' or '.', "
                    + "starting and ending with a letter or digit"
            );
        }

        TimeSpan validity = request.Validity is null ? SwarmDefaults.NodeCertificateExpiry : request.Validity.OrDefault(TimeSpan.Zero);
        if (validity < MinValidity || validity > MaxValidity)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"a client's validity period must be between {MinValidity.TotalMinutes:0} minute and {MaxValidity.TotalDays:0.#} days"
            );
        }

        if (request.Sandboxes is { } access)
        {
            CheckAccess(access);
        }

        if (request.Csr.IsEmpty)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "the certificate request (CSR) is missing");
        }

        _issuer.CheckRequest(request.Csr);
        return validity;
    }
}

/// <summary>Client log messages. Event IDs and names are part of the public contract, so don't change existing events.</summary>
internal static partial class ClientsLog
{
    [LoggerMessage(
        EventId = 242,
        EventName = "ClientCreated",
        Level = LogLevel.Information,
        Message = "Client {Name} ({Id}) was created. It can {Access} the cluster until {Expiry:u}"
    )]
    public static partial void Created(ILogger logger, string name, string id, string access, DateTimeOffset? expiry);

    [LoggerMessage(EventId = 243, EventName = "ClientRevoked", Level = LogLevel.Warning, Message = "Client {Name} ({Id}) was revoked")]
    public static partial void Revoked(ILogger logger, string name, string id);
}
