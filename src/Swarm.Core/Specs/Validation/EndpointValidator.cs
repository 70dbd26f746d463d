// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Core;

/// <summary>Validates a service's published ports.</summary>
internal static class EndpointValidator
{
    private const uint MaxPort = 65535;

    /// <summary>Rejects an endpoint that violates a rule.</summary>
    /// <param name="endpoint">The endpoint, or null.</param>
    public static void Validate(EndpointSpec? endpoint)
    {
        if (endpoint is null)
        {
            return;
        }

        CommonValidator.Known(endpoint.Mode, "endpoint mode");
        var published = new HashSet<(uint, PortConfig.Types.Protocol)>();
        foreach (PortConfig port in endpoint.Ports)
        {
            CommonValidator.Known(port.Protocol, "port protocol");
            CommonValidator.Known(port.PublishMode, "publish mode");
            SpecRules.PortRange.Require(port.TargetPort is >= 1 and <= MaxPort, "target", port.TargetPort);
            SpecRules.PortRange.Require(port.PublishedPort <= MaxPort, "published", port.PublishedPort);
            SpecRules.PortIngressVip.Require(
                endpoint.Mode != EndpointSpec.Types.ResolutionMode.Dnsrr || port.PublishMode != PortConfig.Types.PublishMode.Ingress
            );
            SpecRules.PortDuplicate.Require(
                port.PublishedPort == 0 || published.Add((port.PublishedPort, port.Protocol)),
                port.PublishedPort,
                port.Protocol.ToString().ToLowerInvariant()
            );
        }
    }

    /// <summary>Validates the labels that store <c>PublishOptions</c>.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    public static void Labels(Annotations? annotations)
    {
        if (annotations is null)
        {
            return;
        }

        foreach ((string name, string value) in annotations.Labels)
        {
            SpecRules.PublishLabel.Require(
                !name.StartsWith(PublishOptions.LabelPrefix, StringComparison.Ordinal) || PublishOptions.TryParse(value) is not null,
                name,
                value
            );
        }
    }
}
