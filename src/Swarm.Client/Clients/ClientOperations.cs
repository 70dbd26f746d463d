// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client;

/// <summary>
/// Creates and revokes clients, which are applications that call the control API remotely without being nodes. These methods must be called
/// on a manager, not with a client certificate. Thread-safe.
/// </summary>
public class ClientOperations
{
    private readonly ApiCalls _calls;

    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected ClientOperations()
        : this(TestDoubles.Calls) { }

    internal ClientOperations(ApiCalls calls) => _calls = calls;

    /// <summary>Creates a client. Its private key is generated locally and never transmitted.</summary>
    /// <param name="name">The name: up to 64 letters, digits, '-', '_' or '.', starting and ending with a letter or digit.</param>
    /// <param name="isReadOnly">True for read-only access, or false (the default) for administrative access.</param>
    /// <param name="validity">How long the client is valid. The default is 90 days and the minimum is 1 minute.</param>
    /// <param name="cancellationToken">Cancels the call. The client may still be created.</param>
    /// <returns>The client's credentials and connection details. Call <see cref="ClientFile.Save"/> to write them to disk.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the name or validity period is invalid. AlreadyExists: the name is taken. Unimplemented: the manager does not
    /// support clients. Other codes: the call failed.
    /// </exception>
    public virtual Task<ClientFile> CreateAsync(
        string name,
        bool isReadOnly = false,
        TimeSpan? validity = null,
        CancellationToken cancellationToken = default
    ) => CreateClientAsync(name, new CreateClientRequest { ReadOnly = isReadOnly }, validity, cancellationToken);

    /// <summary>Creates a read-only client that can also send requests to published services, for <c>LoadFromSwarm</c>.</summary>
    /// <param name="name">The name of the client.</param>
    /// <param name="validity">How long the client is valid. The default is 90 days and the minimum is 1 minute.</param>
    /// <param name="cancellationToken">Cancels the call. The client may still be created.</param>
    /// <returns>The client's credentials and connection details.</returns>
    /// <exception cref="SwarmException">See <see cref="CreateAsync"/>.</exception>
    public virtual Task<ClientFile> CreateForGatewayAsync(
        string name,
        TimeSpan? validity = null,
        CancellationToken cancellationToken = default
    ) => CreateClientAsync(name, new CreateClientRequest { ReadOnly = true, Gateway = true }, validity, cancellationToken);

    /// <summary>Creates a client limited to operations that features explicitly allow, such as enqueueing jobs.</summary>
    /// <param name="name">The name of the client.</param>
    /// <param name="validity">How long the client is valid. The default is 90 days and the minimum is 1 minute.</param>
    /// <param name="cancellationToken">Cancels the call. The client may still be created.</param>
    /// <returns>The client's credentials and connection details.</returns>
    /// <exception cref="SwarmException">See <see cref="CreateAsync"/>.</exception>
    public virtual Task<ClientFile> CreateRestrictedAsync(
        string name,
        TimeSpan? validity = null,
        CancellationToken cancellationToken = default
    ) => CreateClientAsync(name, new CreateClientRequest { ReadOnly = true, Restricted = true }, validity, cancellationToken);

    /// <summary>Creates a client that can only claim sandboxes from the specified pools, and use those that it has claimed.</summary>
    /// <remarks>
    /// <para>
    /// The client can claim, find, list, extend, suspend, resume and remove its own sandboxes. It can use their commands, files,
    /// connections, logs, usage and refused connections, and take, list, restore, fork and remove their snapshots. Every other call throws
    /// PermissionDenied, including <c>ListPoolsAsync</c>, <c>GetAddressesAsync</c> and a claim from a process pool. A claim beyond its
    /// limit throws ResourceExhausted.
    /// </para>
    /// <para>
    /// Other callers can find, use and remove its sandboxes as <c>swarm.client/NAME/ID</c>, but can't create or claim an ID with that
    /// prefix. Because the client chooses its own labels, their label filters omit its sandboxes unless they include the label
    /// <c>swarm.ext.v1.client</c>.
    /// </para>
    /// </remarks>
    /// <param name="name">The name of the client. A later client with the same name takes over its sandboxes.</param>
    /// <param name="pools">The names of 1 to 256 container pools, which need not exist yet.</param>
    /// <param name="maxSandboxes">How many sandboxes it can have at a time, in any state, from 1 to 10,000.</param>
    /// <param name="validity">How long the client is valid. The default is 90 days and the minimum is 1 minute.</param>
    /// <param name="cancellationToken">Cancels the call. The client may still be created.</param>
    /// <returns>The client's credentials and connection details.</returns>
    /// <exception cref="SwarmException">See <see cref="CreateAsync"/>.</exception>
    public virtual Task<ClientFile> CreateForSandboxesAsync(
        string name,
        IEnumerable<string> pools,
        int maxSandboxes,
        TimeSpan? validity = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(pools);
        var request = new CreateClientRequest
        {
            ReadOnly = true,
            Restricted = true,
            Sandboxes = new SandboxAccess { Pools = { pools }, MaxSandboxes = maxSandboxes },
        };
        return CreateClientAsync(name, request, validity, cancellationToken);
    }

    /// <summary>Lists all unrevoked clients. Expired clients are included until another client is created.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The clients, ordered by name.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<IReadOnlyList<ClientInfo>> ListAsync(CancellationToken cancellationToken = default) =>
        (await CallAsync(_calls.Clients.ListAsync(new ListClientsRequest(), cancellationToken: cancellationToken))).Clients;

    /// <summary>Revokes a client. All managers reject its calls from then on, and close its open streams before the next message.</summary>
    /// <param name="client">The client name or ID.</param>
    /// <param name="cancellationToken">Cancels the call. The client may still be revoked.</param>
    /// <returns>The revoked client.</returns>
    /// <exception cref="SwarmException">NotFound: there is no such client. Other codes: the call failed.</exception>
    public virtual async Task<ClientInfo> RevokeAsync(string client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return (
            await CallAsync(_calls.Clients.RevokeAsync(new RevokeClientRequest { Client = client }, cancellationToken: cancellationToken))
        ).Client;
    }

    private static Task<T> CallAsync<T>(AsyncUnaryCall<T> call) => ApiCalls.CallAsync(call, "the leader does not support clients");

    private async Task<ClientFile> CreateClientAsync(
        string name,
        CreateClientRequest request,
        TimeSpan? validity,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(name);
        CertificateIssuer issuer = CertificateIssuer.Default;
        CertificateKeyPair key = issuer.CreateRequest();
        request.Name = name;
        request.Csr = key.CertificatePem;
        if (validity is { } time)
        {
            request.Validity = Duration.FromTimeSpan(time);
        }

        CreateClientResponse created = await CallAsync(_calls.Clients.CreateAsync(request, cancellationToken: cancellationToken));
        if (request.Gateway && !created.Client.Gateway)
        {
            await RevokeAsync(created.Client.Id, cancellationToken);
            throw new SwarmException(SwarmErrorCode.Unimplemented, "the leader does not support gateway clients. Upgrade the managers");
        }

        var pair = new CertificateKeyPair(created.Certificate, key.KeyPem);
        return new ClientFile(name, created.Managers, ClientCredentials.Create(issuer, pair, created.RootCertificate));
    }
}
