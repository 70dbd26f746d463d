// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Services;

/// <summary>Fills in missing values with SwarmKit's defaults, as shown by <c>docker service inspect</c>.</summary>
internal static class SpecDefaults
{
    private const long NanosecondsPerTick = 100;

    /// <summary>Inserts the defaults.</summary>
    /// <param name="spec">The converted spec, which is modified in place.</param>
    public static void Insert(DockerServiceSpec spec, ServiceSpec stored)
    {
        DockerTaskSpec task = spec.TaskTemplate;
        if (task.Runtime == "container" && task.ContainerSpec is { } container)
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

        // A stored duration of 0 disables monitoring, so it must not be treated as unset.
        config.Monitor = stored?.Monitor is null ? ToNanoseconds(SwarmDefaults.UpdateMonitor) : config.Monitor;
        return config;
    }

    private static long ToNanoseconds(TimeSpan time) => time.Ticks * NanosecondsPerTick;
}
