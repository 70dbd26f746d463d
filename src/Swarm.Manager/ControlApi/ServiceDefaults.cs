// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Fills in service spec defaults for clients that want to see the effective values.</summary>
internal static class ServiceDefaults
{
    /// <summary>Fills in the defaults in a service's spec.</summary>
    /// <returns>A copy with SwarmKit's defaults applied to unset fields.</returns>
    public static Service Fill(Service service)
    {
        if (service.Spec is not { } spec)
        {
            return service;
        }

        ServiceSpec filled = spec.WithTask(SpecNormalizer.WithDefaults(spec.Task ?? new TaskSpec()));
        filled.Endpoint ??= new EndpointSpec();
        if (spec.ModeCase is ServiceSpec.ModeOneofCase.Replicated or ServiceSpec.ModeOneofCase.Global)
        {
            filled.Update = Fill(spec.Update);
            filled.Rollback = Fill(spec.Rollback);
        }

        return service.WithSpec(filled);
    }

    private static UpdateConfig Fill(UpdateConfig? config)
    {
        UpdateConfig filled = (config ?? new UpdateConfig { Parallelism = 1 }).ShallowCopy();
        filled.Delay ??= new Duration();
        filled.Monitor ??= Duration.FromTimeSpan(SwarmDefaults.UpdateMonitor);
        return filled;
    }
}
