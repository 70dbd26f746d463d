// SPDX-License-Identifier: Apache-2.0
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Swarm.Core;

namespace Swarmd;

/// <summary>Exports traces to an OpenTelemetry collector.</summary>
internal static class TraceExport
{
    /// <summary>Registers the trace exporter.</summary>
    /// <param name="services">The host's service collection.</param>
    /// <param name="collector">The collector address from the command line.</param>
    /// <param name="hostname">The name of this node.</param>
    /// <exception cref="SwarmException">The address is not valid.</exception>
    public static void Add(IServiceCollection services, string collector, string hostname)
    {
        if (!Uri.TryCreate(collector, UriKind.Absolute, out Uri? address) || address.Scheme is not ("http" or "https"))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"--otlp-endpoint '{collector}' must be a URL such as http://127.0.0.1:4318"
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

                        // Preserve the base path, since the collector may be behind a proxy.
                        exporter.Endpoint = new Uri(address.GetLeftPart(UriPartial.Path).TrimEnd('/') + "/v1/traces");
                    })
            );
    }
}
