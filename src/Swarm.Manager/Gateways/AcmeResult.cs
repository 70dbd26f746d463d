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

/// <summary>The result of a request for a certificate.</summary>
/// <param name="Pem">The certificate, its chain and its private key. Empty after a failure.</param>
/// <param name="Error">The reason for the failure, and what to do. Empty after a success.</param>
/// <param name="RetryAfter">The time during which the authority accepts no further request. Zero if it named none.</param>
/// <param name="IsRateLimit">True if the authority rejected the request because of a rate limit.</param>
internal sealed record AcmeResult(string Pem, string Error = "", TimeSpan RetryAfter = default, bool IsRateLimit = false);
