// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Core;

/// <summary>
/// A published port together with the options that SwarmKit's API has no fields for. Thread-safe as long as the port is not modified.
/// </summary>
/// <param name="Port">The port.</param>
/// <param name="Options">The options, which are stored in a service label.</param>
public sealed record PortPublication(PortConfig Port, PublishOptions Options)
{
    /// <summary>Removes all of a service's mappings to a target port.</summary>
    /// <param name="spec">The service spec to modify.</param>
    /// <param name="targetPort">The port that the tasks listen on.</param>
    /// <returns>False if the service does not publish this port.</returns>
    public static bool Remove(ServiceSpec spec, uint targetPort, PortConfig.Types.Protocol protocol)
    {
        ArgumentNullException.ThrowIfNull(spec);
        PortConfig[] removed = [.. (spec.Endpoint?.Ports ?? []).Where(p => p.TargetPort == targetPort && p.Protocol == protocol)];
        foreach (PortConfig port in removed)
        {
            spec.Endpoint!.Ports.Remove(port);
            spec.Annotations?.Labels.Remove(PublishOptions.LabelOf(port));
        }

        return removed.Length > 0;
    }

    /// <summary>Adds the port to a service. Mappings to the same target port must use the same options.</summary>
    /// <param name="spec">The service spec to modify.</param>
    /// <exception cref="SwarmException">The target port is already published with different options.</exception>
    public void AddTo(ServiceSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        PortConfig? shared = spec.Endpoint?.Ports.FirstOrDefault(p => p.TargetPort == Port.TargetPort && p.Protocol == Port.Protocol);

        // Both mappings share one label, so different options would silently change who can reach the existing port.
        TextRules.PublishOptionsShared.Require(shared is null || PublishOptions.Get(spec.Annotations, shared) == Options, Port.TargetPort);
        (spec.Endpoint ??= new EndpointSpec()).Ports.Add(Port.Clone());
        string options = Options.ToString();
        if (options.Length > 0)
        {
            (spec.Annotations ??= new Annotations()).Labels[PublishOptions.LabelOf(Port)] = options;
        }
    }

    /// <summary>Adds the port to a service, replacing any mapping with the same published port and protocol.</summary>
    /// <param name="spec">The service spec to modify.</param>
    /// <exception cref="SwarmException">The target port is already published with different options.</exception>
    public void ReplaceIn(ServiceSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        PortConfig[] all = [.. spec.Endpoint?.Ports ?? []];
        foreach (PortConfig replaced in all.Where(IsReplaced))
        {
            spec.Endpoint!.Ports.Remove(replaced);
            if (!spec.Endpoint.Ports.Any(p => p.TargetPort == replaced.TargetPort && p.Protocol == replaced.Protocol))
            {
                spec.Annotations?.Labels.Remove(PublishOptions.LabelOf(replaced));
            }
        }

        AddTo(spec);
    }

    private bool IsReplaced(PortConfig other) =>
        other.Protocol == Port.Protocol
        && other.PublishedPort == Port.PublishedPort
        && (Port.PublishedPort != 0 || other.TargetPort == Port.TargetPort);
}
