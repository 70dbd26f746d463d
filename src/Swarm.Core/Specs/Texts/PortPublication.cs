// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Core;

/// <summary>
/// A published port together with the options that SwarmKit's API has no fields for. Thread-safe as long as the port is not modified.
/// </summary>
/// <param name="Port">The port.</param>
/// <param name="Options">The options. A label of the service contains them.</param>
public sealed record PortPublication(PortConfig Port, PublishOptions Options)
{
    /// <summary>Removes all publications of a target port from a service.</summary>
    /// <param name="spec">The spec of the service. It changes.</param>
    /// <param name="targetPort">The port of the tasks.</param>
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

    /// <summary>Adds the port to a service. All publications of the same target port share their options.</summary>
    /// <param name="spec">The spec of the service. It changes.</param>
    /// <exception cref="SwarmException">The service publishes the same target port with other options.</exception>
    public void AddTo(ServiceSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        PortConfig? shared = spec.Endpoint?.Ports.FirstOrDefault(p => p.TargetPort == Port.TargetPort && p.Protocol == Port.Protocol);

        // One label contains the options. Without this check, the new options would also open or close the existing port.
        TextRules.PublishOptionsShared.Require(shared is null || PublishOptions.Get(spec.Annotations, shared) == Options, Port.TargetPort);
        (spec.Endpoint ??= new EndpointSpec()).Ports.Add(Port.Clone());
        string options = Options.ToString();
        if (options.Length > 0)
        {
            (spec.Annotations ??= new Annotations()).Labels[PublishOptions.LabelOf(Port)] = options;
        }
    }

    /// <summary>Adds the port to a service, and removes the existing publication with the same published port and protocol.</summary>
    /// <param name="spec">The spec of the service. It changes.</param>
    /// <exception cref="SwarmException">The service publishes the same target port with other options.</exception>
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
