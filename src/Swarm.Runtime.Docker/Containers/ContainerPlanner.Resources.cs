// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using Docker.DotNet.Models;
using ResourceRequirements = Swarm.Api.ResourceRequirements;
using Resources = Swarm.Api.Resources;
using Version = System.Version;

namespace Swarm.Runtime.Docker.Containers;

internal static partial class ContainerPlanner
{
    private const long NanosPerCpu = 1_000_000_000;
    private const long CpuPeriodMicroseconds = 100_000;

    private static void PutResources(ResourceRequirements? resources, Version engine, HostConfig host)
    {
        if (resources is null)
        {
            return;
        }

        CheckAmounts(resources);
        if (resources.Limits is { } limits)
        {
            PutLimits(resources, limits, engine, host);
        }

        // As in Docker, reservations affect only scheduling. Passing them to the engine would give a task with a small reservation fewer
        // resources than a task with none.
        host.MemorySwappiness = resources.MemorySwappiness;
    }

    private static void PutLimits(ResourceRequirements resources, Resources limits, Version engine, HostConfig host)
    {
        if (limits.MemoryBytes > 0)
        {
            host.Memory = limits.MemoryBytes;

            // The engine expects the total of memory and swap.
            host.MemorySwap = resources.SwapBytes switch
            {
                null => 0,
                -1 => -1,
                { } swap => limits.MemoryBytes + swap,
            };
        }

        if (limits.NanoCpus > 0 && engine >= Mounts)
        {
            host.NanoCPUs = limits.NanoCpus;
        }
        else if (limits.NanoCpus > 0)
        {
            host.CPUPeriod = CpuPeriodMicroseconds;
            host.CPUQuota = Math.Max(1, limits.NanoCpus / (NanosPerCpu / CpuPeriodMicroseconds));
        }
    }

    private static void CheckAmounts(ResourceRequirements resources)
    {
        foreach (Resources amounts in new[] { resources.Limits, resources.Reservations }.OfType<Resources>())
        {
            if (amounts.MemoryBytes < 0 || amounts.NanoCpus < 0)
            {
                throw new TaskControllerException("memory and CPU limits and reservations must not be negative");
            }
        }

        if (resources.SwapBytes is < -1 or > long.MaxValue / 2 || resources.Limits?.MemoryBytes > long.MaxValue / 2)
        {
            throw new TaskControllerException("swap or memory is out of range. Use -1 for unlimited swap.");
        }

        if (resources.MemorySwappiness is < 0 or > 100)
        {
            throw new TaskControllerException($"memory swappiness must be between 0 and 100, not {resources.MemorySwappiness}");
        }
    }
}
