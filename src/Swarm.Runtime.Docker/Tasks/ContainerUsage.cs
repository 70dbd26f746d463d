// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Reads a container's CPU time and memory use.</summary>
internal static class ContainerUsage
{
    // The statistic for reclaimable page cache in cgroup v1 and v2, respectively.
    private static readonly string[] _removableFiles = ["total_inactive_file", "inactive_file"];

    public static async Task<TaskResourceUsage?> MeasureAsync(
        TaskContainer container,
        EngineAccess access,
        CancellationToken cancellationToken
    )
    {
        if (container.Id is null && await container.FindAsync(cancellationToken) is null)
        {
            return null;
        }

        // Without OneShot, the engine takes two samples a second apart.
        var parameters = new ContainerStatsParameters { Stream = false, OneShot = true };
        var last = new LastValue();
        try
        {
            await access.CallAsync(
                (client, token) => client.Containers.GetContainerStatsAsync(container.Id!, parameters, last, token),
                cancellationToken
            );
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }

        var processors = last.Value?.CPUStats?.CPUUsage;
        var details = last.Value?.MemoryStats;
        if (processors is null || details?.Usage is not { } memory)
        {
            // A stopped container has no statistics.
            return null;
        }

        const int nanosPerTick = 100;
        ulong removable = _removableFiles.Select(name => details.Stats?.TryGetValue(name, out ulong bytes) == true ? bytes : 0).Max();
        return new TaskResourceUsage
        {
            CpuTime = TimeSpan.FromTicks((long)(processors.TotalUsage / nanosPerTick)),
            MemoryBytes = (long)(removable < memory ? memory - removable : memory),
        };
    }

    private sealed class LastValue : IProgress<ContainerStatsResponse>
    {
        public ContainerStatsResponse? Value { get; private set; }

        public void Report(ContainerStatsResponse value) => Value = value;
    }
}
