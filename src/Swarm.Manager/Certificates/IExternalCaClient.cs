// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>
/// Requests certificates from an external certificate authority (CA), so that managers don't need the root's private key. Implementations
/// must be thread-safe.
/// </summary>
internal interface IExternalCaClient
{
    /// <summary>Checks that a CA server is reachable and trusted.</summary>
    /// <param name="address">The CA address from the cluster settings.</param>
    /// <param name="rootPem">The PEM-encoded roots that the server certificate must chain to.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <returns>A task that completes when the server responds.</returns>
    /// <exception cref="SwarmException">The server did not respond or is not trusted.</exception>
    Task CheckAsync(Uri address, ByteString rootPem, CancellationToken cancellationToken);

    /// <summary>Requests a certificate.</summary>
    /// <param name="address">The CA address from the cluster settings.</param>
    /// <param name="rootPem">The PEM-encoded roots that the server certificate must chain to.</param>
    /// <param name="request">Describes the certificate to issue.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/> if the CA permanently rejected the request. Other errors can be retried later.
    /// </exception>
    Task<ByteString> SignAsync(Uri address, ByteString rootPem, ExternalCertificateRequest request, CancellationToken cancellationToken);
}
