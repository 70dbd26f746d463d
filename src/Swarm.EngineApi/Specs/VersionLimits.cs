// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Clears the fields that a client's API version doesn't support, as Docker does.</summary>
internal static class VersionLimits
{
    /// <summary>Clears unsupported fields from a service spec.</summary>
    /// <param name="spec">The client's spec, which is modified in place.</param>
    /// <param name="version">The client's API version.</param>
    public static void Apply(DockerServiceSpec spec, Version version)
    {
        DockerTaskSpec task = spec.TaskTemplate;
        if (version < new Version(1, 40) && task.Placement is { } placement)
        {
            placement.MaxReplicas = 0;
        }

        if (version < new Version(1, 41))
        {
            spec.Mode.ReplicatedJob = null;
            spec.Mode.GlobalJob = null;
            if (task.Resources?.Limits is { } limits)
            {
                limits.Pids = 0;
            }
        }

        if (task.ContainerSpec is { } container)
        {
            Apply(container, version);
        }
    }

    private static void Apply(DockerContainerSpec container, Version version)
    {
        DockerPrivileges? privileges = container.Privileges;
        if (version < new Version(1, 40))
        {
            container.Sysctls = null;
            if (privileges?.CredentialSpec is { } credentials)
            {
                credentials.Config = "";
            }

            foreach (DockerConfigReference config in container.Configs ?? [])
            {
                config.Runtime = null;
            }
        }

        if (version < new Version(1, 41))
        {
            container.CapabilityAdd = null;
            container.CapabilityDrop = null;
            container.Ulimits = null;
        }

        if (version < new Version(1, 44))
        {
            if (privileges is not null)
            {
                privileges.Seccomp = null;
                privileges.AppArmor = null;
                privileges.NoNewPrivileges = false;
            }

            if (container.Healthcheck is { } health)
            {
                health.StartInterval = 0;
            }
        }

        if (version < new Version(1, 46))
        {
            container.OomScoreAdj = 0;
            foreach (DockerMount mount in container.Mounts ?? [])
            {
                if (mount.TmpfsOptions is { } tmpfs)
                {
                    tmpfs.Options = null;
                }
            }
        }
    }
}
