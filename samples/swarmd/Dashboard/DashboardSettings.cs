// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace Swarmd.Dashboard;

/// <summary>Dashboard settings.</summary>
/// <param name="Address">The address on which the server listens.</param>
/// <param name="Certificates">The HTTPS certificate with its private key, followed by its chain, or null to use HTTP.</param>
/// <param name="Url">The URL that browsers use.</param>
internal sealed record DashboardSettings(IPEndPoint Address, X509Certificate2Collection? Certificates, Uri Url);
