// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>Signs certificates with the external authorities of a cluster. Thread-safe.</summary>
/// <param name="authority">Connects to external authorities. Null if this manager cannot do this.</param>
/// <param name="issuer">Checks the new certificates.</param>
internal sealed class ExternalSigner(IExternalAuthority? authority, CertificateIssuer issuer)
{
    /// <summary>Gets the addresses of the authorities that sign certificates of a cluster now.</summary>
    /// <returns>The addresses, in the order in which they must be tried. Empty if the cluster signs with its own key.</returns>
    public static IReadOnlyList<Uri> GetAddresses(Cluster cluster)
    {
        RootCA root = cluster.RootCa ?? new RootCA();
        return GetAddresses(cluster.Spec?.CaConfig, root.CaCert, root.RootRotation?.CaCert ?? root.CaCert);
    }

    /// <summary>Gets the addresses of the authorities that sign with a root certificate.</summary>
    /// <param name="config">The settings of the cluster.</param>
    /// <param name="currentRoot">The current root certificate. It belongs to all authorities for which the settings name no root.</param>
    /// <param name="root">The root certificate that must sign.</param>
    /// <returns>The addresses, in the order of the settings.</returns>
    public static IReadOnlyList<Uri> GetAddresses(CAConfig? config, ByteString currentRoot, ByteString root)
    {
        if (config is not { ExternalCas.Count: > 0 })
        {
            return [];
        }

        ByteString desired = PemCertificates.Normalize(root);
        return
        [
            .. config
                .ExternalCas.Where(static ca => ca.Protocol == ExternalCA.Types.CAProtocol.Cfssl)
                .Where(ca => PemCertificates.Normalize(ca.CaCert.IsEmpty ? currentRoot : ca.CaCert).Equals(desired))
                .Select(static ca => Uri.TryCreate(ca.Url, UriKind.Absolute, out Uri? address) ? address : null)
                .OfType<Uri>(),
        ];
    }

    /// <summary>Checks whether one of several authorities is reachable and trusted.</summary>
    /// <param name="rootPem">The root certificate to which the certificates of the servers must belong.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <returns>The reason why no authority can be used. Null if one of them can.</returns>
    public async Task<string?> FindProblemAsync(IReadOnlyList<Uri> addresses, ByteString rootPem, CancellationToken cancellationToken)
    {
        string problem = "the settings name no external certificate authority for this root certificate";
        foreach (Uri address in addresses)
        {
            try
            {
                await Require().CheckAsync(address, rootPem, cancellationToken);
                return null;
            }
            catch (SwarmException e)
            {
                problem = e.Message;
            }
        }

        return problem;
    }

    /// <summary>Signs a certificate of a cluster. Tries all its authorities.</summary>
    /// <param name="crossCertificates">The certificates that must follow the new certificate, in PEM.</param>
    /// <param name="request">The content of the certificate.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The certificate with its cross certificates, in PEM.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/>: an authority rejected the request. Other codes: try again later.
    /// </exception>
    public async Task<ByteString> SignAsync(
        Cluster cluster,
        ByteString crossCertificates,
        ExternalCertificateRequest request,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        ByteString roots = ClusterAuthority.GetClientRoots(cluster);
        return await TryEachAsync(GetAddresses(cluster), async address =>
        {
            ByteString signed = PemCertificates.Normalize(await Require().SignAsync(address, roots, request, cancellationToken));
            ByteString chain = ByteString.CopyFrom([
                .. signed.Span,
                .. ClusterAuthority.GetCrossCertificates(cluster, crossCertificates).Span,
            ]);
            Check(address, chain, cluster.RootCa.CaCert, request.Subject, now);
            return chain;
        });
    }

    /// <summary>Lets an external authority sign the certificate of a new root.</summary>
    /// <param name="addresses">The addresses of the authority of the current root.</param>
    /// <param name="currentRoot">The current root certificate.</param>
    /// <param name="newRoot">The new root certificate with its key.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The cross certificate in PEM.</returns>
    /// <exception cref="SwarmException">No authority signed the certificate.</exception>
    public async Task<ByteString> CrossSignAsync(
        IReadOnlyList<Uri> addresses,
        ByteString currentRoot,
        CertificateKeyPair newRoot,
        CancellationToken cancellationToken
    )
    {
        var request = new ExternalCertificateRequest(issuer.CreateAuthorityRequest(newRoot), Subject: null, [], IsAuthority: true);
        ByteString subject = issuer.ReadAuthority(newRoot.CertificatePem).Subject;
        return await TryEachAsync(addresses, async address =>
        {
            ByteString cross = PemCertificates.Normalize(await Require().SignAsync(address, currentRoot, request, cancellationToken));
            return issuer.ReadAuthority(cross).Subject.Equals(subject)
                ? cross
                : throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"{address} signed the new root certificate with another subject"
                );
        });
    }

    // Returns the first certificate that an authority signs. Throws the error of the last authority.
    private static async Task<ByteString> TryEachAsync(IReadOnlyList<Uri> addresses, Func<Uri, Task<ByteString>> sign)
    {
        SwarmException? error = null;
        foreach (Uri address in addresses)
        {
            try
            {
                return await sign(address);
            }
            catch (SwarmException e)
            {
                error = e;
            }
        }

        throw error ?? new SwarmException(SwarmErrorCode.FailedPrecondition, "the cluster has no external certificate authority");
    }

    // The authority is outside of the cluster. A certificate with another subject could give a worker the rights of a manager.
    private void Check(Uri address, ByteString certificatePem, ByteString rootPem, CertificateSubject? subject, DateTimeOffset now)
    {
        issuer.Verify(certificatePem, rootPem, now);
        if (issuer.ReadSubject(certificatePem).Subject != subject)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{address} issued a certificate with another subject. Check the settings of this authority"
            );
        }
    }

    private IExternalAuthority Require() =>
        authority
        ?? throw new SwarmException(
            SwarmErrorCode.FailedPrecondition,
            "this manager cannot use external certificate authorities. Set SwarmManagerOptions.ExternalAuthority"
        );
}
