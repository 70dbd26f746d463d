// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Converts a Compose service to a service spec.</summary>
internal static class ServiceConverter
{
    /// <summary>Converts a service.</summary>
    /// <param name="entry">The service's key and normalized definition.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <param name="scope">Reads files, and collects warnings.</param>
    /// <returns>The unvalidated spec.</returns>
    /// <exception cref="SwarmException">The service contains an invalid value.</exception>
    public static ServiceSpec Convert(ComposeEntry entry, StackNames names, ComposeScope scope)
    {
        var service = (ComposeMap)entry.Value;
        ComposeMap deploy = service.Map("deploy") ?? ComposeMap.Empty;
        var spec = new ServiceSpec
        {
            Annotations = names.Annotate(names.Scope(entry.Key), deploy.Map("labels")),
            Task = new TaskSpec(),
            Endpoint = new EndpointSpec { Mode = deploy.Word("endpoint_mode", EndpointSpec.Types.ResolutionMode.Vip) },
        };
        DeployConverter.Apply(service, deploy, spec);
        NetworkConverter.Join(entry.Key, service, spec, names);
        if (ProcessConverter.IsProcess(service))
        {
            ProcessConverter.Apply(service, spec, names, scope);
        }
        else
        {
            spec.Annotations.Labels[StackLabels.Image] = service.Text("image");
            ContainerConverter.Apply(service, names, scope, spec);
            EgressPolicy.ConvertNoneNetwork(spec.Task);
            spec.Task.LogDriver = service.Map("logging") is { } log ? StackNames.ToDriver(log.Text("driver"), log.Map("options")) : null;
        }

        Publish(service, spec);
        ResolveCertificate(spec.Annotations, names);
        StackConverter.Check(entry.At, () => NodeCapabilities.AddConstraints(spec));
        return spec;
    }

    private static void ResolveCertificate(Annotations service, StackNames names)
    {
        if (
            service.Labels.TryGetValue(GatewayLabels.Certificate, out string? key)
            && key != GatewayLabels.NoCertificate
            && names.TryFind("secret", key) is { } secret
        )
        {
            service.Labels[GatewayLabels.Certificate] = names.GetName(key, secret);
        }
    }

    // As in Docker, sort the ports so that reordering them in the file does not restart tasks.
    private static void Publish(ComposeMap service, ServiceSpec spec)
    {
        IEnumerable<(ComposePosition At, PortPublication Port)> ports = service
            .List("ports")
            .Cast<ComposeMap>()
            .Select(p => (p.At, ConvertPort(p, spec.Annotations)))
            .OrderBy(static p => p.Item2.Port.PublishedPort)
            .ThenBy(static p => p.Item2.Port.TargetPort)
            .ThenBy(static p => p.Item2.Port.Protocol.ToString(), StringComparer.Ordinal)
            .ThenBy(static p => p.Item2.Port.PublishMode.ToString(), StringComparer.Ordinal);
        foreach ((ComposePosition at, PortPublication port) in ports)
        {
            StackConverter.Check(at, () => port.AddTo(spec));
        }
    }

    private static PortPublication ConvertPort(ComposeMap port, Annotations service)
    {
        var config = new PortConfig
        {
            Name = port.Text("name"),
            TargetPort = port.Parse("target", SpecParser.ParsePortNumber, 0U),
            PublishedPort = port.Parse("published", SpecParser.ParsePortNumber, 0U),
            Protocol = port.Parse("protocol", SpecParser.ParseProtocol, PortConfig.Types.Protocol.Tcp),
            PublishMode = port.Parse("mode", SpecParser.ParsePublishMode, PortConfig.Types.PublishMode.Ingress),
        };
        IPAddress? address = port.Parse<IPAddress?>("host_ip", SpecParser.ParseAddress, null);

        // Compose has no keys for the other publish options, so they come from a label that the user sets.
        PublishOptions options = PublishOptions.Get(service, config);
        return new PortPublication(config, options with { HostAddress = address ?? options.HostAddress });
    }
}
