// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client;

/// <summary>
/// Creates and revokes clients. A client is a program that may call the control API from any machine, but is not a node. These calls work
/// only on a manager, and not with the certificate of a client. Thread-safe.
/// </summary>
public class ClientOperations
{
    private readonly ApiCalls _calls;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected ClientOperations()
        : this(TestDoubles.Calls) { }

    internal ClientOperations(ApiCalls calls) => _calls = calls;

    /// <summary>Creates a client. Its private key is created in this process and never sent.</summary>
    /// <param name="name">
    /// The name: at most 64 letters, digits, '-', '_' and '.'. The first and the last character are a letter or a digit.
    /// </param>
    /// <param name="isReadOnly">Whether the client may only read. Default: false. Then the client can administer the cluster.</param>
    /// <param name="validity">How long the client is valid, at least 1 minute. Default: 90 days.</param>
    /// <param name="cancellationToken">Cancels the call. The client can still be created.</param>
    /// <returns>Everything that the client needs. Call <see cref="ClientFile.Save"/> to write it to a file.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the name or the validity is not valid. AlreadyExists: there is a client with this name. Unimplemented: the manager
    /// does not support clients. Other codes: the call failed.
    /// </exception>
    public virtual Task<ClientFile> CreateAsync(
        string name,
        bool isReadOnly = false,
        TimeSpan? validity = null,
        CancellationToken cancellationToken = default
    ) => CreateClientAsync(name, new CreateClientRequest { ReadOnly = isReadOnly }, validity, cancellationToken);

    /// <summary>Creates a client that may call only the methods that features open to it, such as enqueueing jobs.</summary>
    /// <param name="name">The name of the client.</param>
    /// <param name="validity">How long the client is valid, at least 1 minute. Default: 90 days.</param>
    /// <param name="cancellationToken">Cancels the call. The client can still be created.</param>
    /// <returns>Everything that the client needs.</returns>
    /// <exception cref="SwarmException">The errors of <see cref="CreateAsync"/>.</exception>
    public virtual Task<ClientFile> CreateRestrictedAsync(
        string name,
        TimeSpan? validity = null,
        CancellationToken cancellationToken = default
    ) => CreateClientAsync(name, new CreateClientRequest { ReadOnly = true, Restricted = true }, validity, cancellationToken);

    /// <summary>Lists the clients that are not revoked. Expired clients are included until another client is created.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The clients, ordered by name.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<IReadOnlyList<ClientInfo>> ListAsync(CancellationToken cancellationToken = default) =>
        (await CallAsync(_calls.Clients.ListAsync(new ListClientsRequest(), cancellationToken: cancellationToken))).Clients;

    /// <summary>Revokes a client. All managers then reject its calls. Its open streams end before their next message.</summary>
    /// <param name="client">The name or the id of the client.</param>
    /// <param name="cancellationToken">Cancels the call. The client can still be revoked.</param>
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
        CertificateIssuer issuer = OperatingSystemCertificateIssuer.Instance;
        CertificateKeyPair key = issuer.CreateRequest();
        request.Name = name;
        request.Csr = key.CertificatePem;
        if (validity is { } time)
        {
            request.Validity = Duration.FromTimeSpan(time);
        }

        CreateClientResponse created = await CallAsync(_calls.Clients.CreateAsync(request, cancellationToken: cancellationToken));
        var pair = new CertificateKeyPair(created.Certificate, key.KeyPem);
        return new ClientFile(name, created.Managers, ClientCredentials.Create(issuer, pair, created.RootCertificate));
    }
}
