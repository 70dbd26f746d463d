// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Core;

namespace Swarm.Rpc.Server;

/// <summary>
/// The metrics of all servers in this process. docs/observability.md lists them. ASP.NET Core already measures calls and connections.
/// </summary>
internal static class RpcServerMeter
{
    private static readonly Meter Meter = new(SwarmTelemetry.RpcServer);

    private static readonly Counter<long> Rejected = Meter.CreateCounter<long>(
        "swarm.rpc.connections.rejected", "{connection}", "Connections that the server closed because of their certificate or a limit");

    /// <summary>Counts a connection with a certificate that is not valid.</summary>
    public static void CertificateRejected() => Rejected.Add(1, new KeyValuePair<string, object?>("reason", "certificate"));

    /// <summary>Counts a connection that exceeded a limit for callers without a certificate.</summary>
    public static void LimitExceeded() => Rejected.Add(1, new KeyValuePair<string, object?>("reason", "limit"));
}
