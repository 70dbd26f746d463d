// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Validates a service spec and maps errors to their location in the Compose file.</summary>
internal static class ServiceCheck
{
    private static readonly Dictionary<string, string[]> _places = new (SpecRule Rule, string Place)[]
    {
        (SpecRules.ImageForm, "image"),
        (SpecRules.StopSignal, "stop_signal"),
        (SpecRules.StopGrace, "stop_grace_period"),
        (SpecRules.DnsServer, "dns"),
        (SpecRules.HealthTime, "healthcheck"),
        (SpecRules.MountDuplicate, "volumes"),
        (SpecRules.MountSource, "volumes"),
        (SpecRules.MountClusterVolume, "volumes"),
        (SpecRules.SecretTarget, "secrets"),
        (SpecRules.StartOrderLabel, "depends_on"),
        (SpecRules.PortRange, "ports"),
        (SpecRules.PortDuplicate, "ports"),
        (SpecRules.PortIngressVip, "ports"),
        (SpecRules.Constraint, "deploy.placement.constraints"),
        (SpecRules.CpuFloor, "deploy.resources"),
        (SpecRules.MemoryFloor, "deploy.resources"),
        (SpecRules.GenericResource, "deploy.resources"),
        (SpecRules.RestartDelay, "deploy.restart_policy"),
        (SpecRules.RestartWindow, "deploy.restart_policy"),
        (SpecRules.BatchJobUpdate, "deploy.mode"),
        (SpecRules.ReplicaCount, "deploy.replicas"),
        (SpecRules.ScalingLabel, "deploy.labels"),
        (SpecRules.ProcessDirectory, "working_dir"),
        (SpecRules.ProcessUser, "user"),
    }.ToDictionary(static p => p.Rule.Id, static p => p.Place.Split('.'), StringComparer.Ordinal);

    /// <summary>Validates a service.</summary>
    /// <param name="service">The service's key and normalized definition.</param>
    /// <param name="spec">Its spec.</param>
    /// <exception cref="SwarmException">The spec is invalid. The message starts with the error location.</exception>
    public static void Validate(ComposeEntry service, ServiceSpec spec)
    {
        try
        {
            SpecValidator.Validate(spec, acceptNames: true);
        }
        catch (SwarmException e)
        {
            throw ComposeRules.Value.Rejection(FindPlace(service, e.Reason ?? ""), e.Explain());
        }
    }

    private static ComposePosition FindPlace(ComposeEntry service, string rule)
    {
        ComposeNode? node = service.Value;
        foreach (string key in _places.GetValueOrDefault(rule, []))
        {
            node = (node as ComposeMap)?.Find(key);
        }

        return node is null || node == service.Value ? service.At : node.At;
    }
}
