// SPDX-License-Identifier: Apache-2.0
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Swarm.Core;

namespace Swarmd;

/// <summary>Sends the traces of this process to a collector of OpenTelemetry.</summary>
internal static class TraceExport
{
    /// <summary>Adds the export to the host.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="collector">The address of the collector, from the command line.</param>
    /// <param name="hostname">The name of this node.</param>
    /// <exception cref="SwarmException">The address is not valid.</exception>
    public static void Add(IServiceCollection services, string collector, string hostname)
    {
        if (!Uri.TryCreate(collector, UriKind.Absolute, out Uri? address) || address.Scheme is not ("http" or "https"))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"--send-traces '{collector}' must be an address such as http://127.0.0.1:4318"
            );
        }

        services
            .AddOpenTelemetry()
            .ConfigureResource(resource => resource.AddService("swarmd", serviceInstanceId: hostname))
            .WithTracing(tracing =>
                tracing
                    .AddSource(SwarmTelemetry.ActivitySources)
                    .AddOtlpExporter(exporter =>
                    {
                        exporter.Protocol = OtlpExportProtocol.HttpProtobuf;

                        // A collector behind a proxy can have a path of its own.
                        exporter.Endpoint = new Uri(address.GetLeftPart(UriPartial.Path).TrimEnd('/') + "/v1/traces");
                    })
            );
    }
}
