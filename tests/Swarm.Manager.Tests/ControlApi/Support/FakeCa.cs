// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>An in-process external CA that cross-signs the certificate of one other CA.</summary>
internal sealed class FakeCa(CertificateIssuer issuer) : IExternalCaClient
{
    /// <summary>Gets or sets whether the CA responds.</summary>
    public bool IsReachable { get; set; } = true;

    /// <summary>Gets or sets the CA's root.</summary>
    public CertificateKeyPair? Root { get; set; }

    /// <summary>Gets or sets the CA certificate that <see cref="Root"/> cross-signs.</summary>
    public ByteString NewRoot { get; set; } = ByteString.Empty;

    public Task CheckAsync(Uri address, ByteString rootPem, CancellationToken cancellationToken) =>
        IsReachable
            ? Task.CompletedTask
            : Task.FromException(new SwarmException(SwarmErrorCode.Unavailable, $"{address} does not respond"));

    public async Task<ByteString> SignAsync(
        Uri address,
        ByteString rootPem,
        ExternalCertificateRequest request,
        CancellationToken cancellationToken
    )
    {
        await CheckAsync(address, rootPem, cancellationToken);
        return issuer.CrossSign(Root!, NewRoot);
    }
}
