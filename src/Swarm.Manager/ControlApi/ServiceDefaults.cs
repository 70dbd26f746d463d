// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Adds the default values to a service spec, for clients that want to see the effective values.</summary>
internal static class ServiceDefaults
{
    /// <summary>Adds the default values to the spec of a service.</summary>
    /// <returns>A copy with SwarmKit's defaults for all values that are not set.</returns>
    public static Service Fill(Service service)
    {
        if (service.Spec is not { } spec)
        {
            return service;
        }

        ServiceSpec filled = spec.WithTask(SpecForm.WithDefaults(spec.Task ?? new TaskSpec()));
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
