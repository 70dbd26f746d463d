// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Services;

/// <summary>
/// Inserts the defaults that <c>docker service inspect</c> shows. They are SwarmKit's defaults for missing values, and nothing else.
/// </summary>
internal static class SpecDefaults
{
    private const long NanosecondsPerTick = 100;

    /// <summary>Inserts the defaults.</summary>
    /// <param name="spec">The converted spec. This method changes it.</param>
    public static void Insert(DockerServiceSpec spec, ServiceSpec stored)
    {
        DockerTaskSpec task = spec.TaskTemplate;
        if (task is { Runtime: "container", ContainerSpec: { } container })
        {
            container.StopGracePeriod ??= ToNanoseconds(SwarmDefaults.StopGracePeriod);
            container.DnsConfig ??= new DockerDnsConfig();
        }

        task.Resources ??= new DockerResourceRequirements();
        task.RestartPolicy ??= new DockerRestartPolicy { Condition = "any", MaxAttempts = 0 };
        task.RestartPolicy.Delay ??= ToNanoseconds(SwarmDefaults.RestartDelay);
        task.Placement ??= new DockerPlacement();
        spec.UpdateConfig = Insert(spec.UpdateConfig, stored.Update);
        spec.RollbackConfig = Insert(spec.RollbackConfig, stored.Rollback);
    }

    private static DockerUpdateConfig Insert(DockerUpdateConfig? config, UpdateConfig? stored)
    {
        config ??= new DockerUpdateConfig
        {
            Parallelism = 1,
            FailureAction = "pause",
            Order = "stop-first",
        };

        // A stored time of 0 is not missing: then tasks are not monitored.
        config.Monitor = stored?.Monitor is null ? ToNanoseconds(SwarmDefaults.UpdateMonitor) : config.Monitor;
        return config;
    }

    private static long ToNanoseconds(TimeSpan time) => time.Ticks * NanosecondsPerTick;
}
