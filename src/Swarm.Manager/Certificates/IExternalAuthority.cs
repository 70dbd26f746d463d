// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Manager.Internal;

/// <summary>
/// Requests certificates from a certificate authority outside of the cluster. The managers then do not need the key of the root
/// certificate. Implementations are thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IExternalAuthority
{
    /// <summary>Checks whether the server of an authority is reachable and trusted.</summary>
    /// <param name="address">The address from the settings of the cluster.</param>
    /// <param name="rootPem">The root certificates to which the certificate of the server must belong, in PEM.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <returns>A task that completes if the server responds.</returns>
    /// <exception cref="SwarmException">The server does not respond, or it is not trusted.</exception>
    Task CheckAsync(Uri address, ByteString rootPem, CancellationToken cancellationToken);

    /// <summary>Requests a certificate.</summary>
    /// <param name="address">The address from the settings of the cluster.</param>
    /// <param name="rootPem">The root certificates to which the certificate of the server must belong, in PEM.</param>
    /// <param name="request">The content of the certificate.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/>: the authority rejected the request, and would reject it again. Other codes: try again
    /// later.
    /// </exception>
    Task<ByteString> SignAsync(Uri address, ByteString rootPem, ExternalCertificateRequest request, CancellationToken cancellationToken);
}
