// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The result of a certificate order.</summary>
/// <param name="Pem">The certificate, its chain and its private key, or empty on failure.</param>
/// <param name="Error">The cause of the failure and how to fix it, or empty on success.</param>
/// <param name="RetryAfter">How long the CA asked the client to wait before retrying, or zero if unspecified.</param>
/// <param name="IsRateLimit">True if the CA rate-limited the request.</param>
internal sealed record AcmeResult(string Pem, string Error = "", TimeSpan RetryAfter = default, bool IsRateLimit = false);

/// <summary>Orders a certificate for a host name. Failures are returned, not thrown.</summary>
/// <param name="replaces">The <see cref="RenewalInfo.GetCertificateId">ID</see> of the current certificate from this CA, or null.</param>
internal delegate Task<AcmeResult> OrderCertificate(
    AcmeSettings settings,
    string accountKey,
    string host,
    string? replaces,
    TimeProvider time,
    CancellationToken cancellationToken
);
