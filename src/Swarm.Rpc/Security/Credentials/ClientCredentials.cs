// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// The immutable certificate, private key and trusted root of a client, which is an application that calls the control API without being a
/// node. <see cref="ToString"/> never reveals the key.
/// </summary>
public sealed class ClientCredentials : IPeerCredentials
{
    private readonly CertificateInfo _info;

    private ClientCredentials(CertificateKeyPair pair, ByteString rootPem, CertificateInfo info)
    {
        Pair = pair;
        RootPem = rootPem;
        _info = info;
    }

    /// <inheritdoc/>
    public CertificateKeyPair Pair { get; }

    /// <inheritdoc/>
    public ByteString RootPem { get; }

    /// <summary>Gets the client ID.</summary>
    public string ClientId => _info.Subject.CommonName;

    /// <summary>Gets the cluster ID.</summary>
    public string Organization => _info.Subject.Organization;

    /// <summary>Gets whether the client has read-only access.</summary>
    public bool IsReadOnly => _info.Subject.OrganizationalUnit == SwarmRoleNames.ReadOnlyClient;

    /// <summary>Gets the time at which the certificate becomes valid.</summary>
    public DateTimeOffset NotBefore => _info.NotBefore;

    /// <summary>Gets the certificate's expiration time, after which managers reject the client.</summary>
    public DateTimeOffset NotAfter => _info.NotAfter;

    /// <summary>Creates credentials. Does not check whether the certificate is trusted or expired.</summary>
    /// <param name="issuer">The issuer used to parse the certificate.</param>
    /// <param name="pair">The certificate and its key.</param>
    /// <param name="rootPem">The root certificates to trust.</param>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the certificate is corrupt, is not a client certificate, or does not match the key.
    /// </exception>
    public static ClientCredentials Create(CertificateIssuer issuer, CertificateKeyPair pair, ByteString rootPem)
    {
        ArgumentNullException.ThrowIfNull(issuer);
        ArgumentNullException.ThrowIfNull(pair);
        ArgumentNullException.ThrowIfNull(rootPem);
        CertificateInfo info = issuer.ReadSubject(pair.CertificatePem);
        bool isClient =
            info.Subject.OrganizationalUnit
            is SwarmRoleNames.Client
                or SwarmRoleNames.ReadOnlyClient
                or SwarmRoleNames.RestrictedClient
                or SwarmRoleNames.SandboxClient;
        if (!isClient || info.Subject.CommonName.Length == 0 || info.Subject.Organization.Length == 0)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "this is not a client certificate");
        }

        if (issuer.FindCorruption(rootPem, pair.CertificatePem) is { } corruption)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, corruption);
        }

        return issuer.MatchesKey(pair.CertificatePem, pair.KeyPem)
            ? new ClientCredentials(pair, rootPem, info)
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, "the private key does not match the client's certificate");
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"{_info.Subject.OrganizationalUnit} {ClientId} of cluster {Organization}, valid until {NotAfter:u}";
}
