// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;

namespace Swarm.Runtime.Docker;

/// <summary>
/// Evicts runs and sandboxes that write too much on an engine without quotas. Measuring a container walks its files, so it happens rarely,
/// unless the container is growing or the engine's free space drops. Thread-safe.
/// </summary>
internal sealed class DiskEviction
{
    private const long MaxReserveBytes = 2L << 30;
    private const int MinIntervalSeconds = 5;
    private const int MaxIntervalSeconds = 120;

    private readonly Lock _lock = new();
    private readonly HashSet<Layer> _layers = [];
    private bool _isSampling;

    /// <summary>Watches a container until the result is disposed. Returns null if there is no need to.</summary>
    public IDisposable? Watch(DockerServices services, string containerId, Func<string, Task> evict)
    {
        if (services.Options.SandboxDiskLimitBytes == 0 || services.Capabilities.EnforcesDiskLimits)
        {
            return null;
        }

        var layer = new Layer(this, containerId, evict);
        lock (_lock)
        {
            _layers.Add(layer);
            if (!_isSampling)
            {
                _isSampling = true;
                _ = Task.Run(() => RunAsync(services));
            }
        }

        return layer;
    }

    private async Task RunAsync(DockerServices services)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), services.Time);
            Layer[] layers;
            lock (_lock)
            {
                layers = [.. _layers];
                _isSampling = layers.Length > 0;
            }

            if (layers.Length == 0)
            {
                return;
            }

            await SampleAsync(services, layers);
        }
    }

    private static async Task SampleAsync(DockerServices services, Layer[] layers)
    {
        // Zeros turn off every rule that depends on free space.
        (long free, long total) = EngineDisk.GetSpace(services.Access, services.Info?.DockerRootDir).GetValueOrDefault();
        long reserve = Math.Min(MaxReserveBytes, total / 10);
        long limit = services.Options.SandboxDiskLimitBytes;
        bool isLow = free < reserve;
        List<Layer> grown = [];
        foreach (Layer layer in layers)
        {
            layer.PeakFree = Math.Max(layer.PeakFree, free);
            if (++layer.Age >= layer.Interval || layer.PeakFree - free > (isLow ? reserve / 8 : limit - layer.Bytes))
            {
                layer.Age = 0;
                layer.PeakFree = free;
                await TryAsync(layer, () => MeasureAsync(layer));
            }
        }

        // A container that is small or has stopped writing is not what is filling the disk.
        if (isLow && grown.MaxBy(static l => l.Bytes) is { } largest && largest.Bytes >= reserve / 2 && largest.Bytes <= limit)
        {
            string reason = $"evicted: it had written {largest.Bytes >> 20} MiB when the node's free space fell below {reserve >> 20} MiB";
            await TryAsync(largest, () => largest.Evict(reason));
        }

        async Task MeasureAsync(Layer layer)
        {
            var parameters = new ContainerInspectParameters { IncludeSize = true };
            ContainerInspectResponse? state = await services.Access.CallIfExistsAsync<ContainerInspectResponse>(
                (client, token) => client.Containers.InspectContainerAsync(layer.Id, parameters, token),
                CancellationToken.None
            );

            // A run that has just finished keeps its files, and a quota replaces the default limit.
            bool applies = state is { State.Running: true } && state.HostConfig?.StorageOpt?.ContainsKey("size") != true;
            long bytes = applies ? state?.SizeRw ?? 0 : 0;
            layer.Interval = Math.Min(2 * layer.Interval, MaxIntervalSeconds);
            if (bytes > layer.Bytes)
            {
                layer.Interval = MinIntervalSeconds;
                grown.Add(layer);
            }

            layer.Bytes = bytes;
            if (bytes > limit)
            {
                await layer.Evict($"evicted: it exceeded the node's disk limit of {limit >> 20} MiB (SandboxDiskLimitBytes)");
            }
        }

        async Task TryAsync(Layer layer, Func<Task> call)
        {
            try
            {
                await call();
            }
            catch (Exception e)
            {
                // The next sample sees growth, and tries again.
                layer.Bytes = 0;
                DockerLog.DiskNotLimited(services.Logger, layer.Id, e.Message);
            }
        }
    }

    private sealed class Layer(DiskEviction owner, string id, Func<string, Task> evict) : IDisposable
    {
        public string Id => id;

        public Func<string, Task> Evict => evict;

        public long Bytes { get; set; }

        /// <summary>Gets or sets the most free space that the engine has had since the last sample.</summary>
        public long PeakFree { get; set; }

        /// <summary>Gets or sets the seconds since the last sample.</summary>
        public int Age { get; set; }

        public int Interval { get; set; } = MinIntervalSeconds;

        public void Dispose()
        {
            lock (owner._lock)
            {
                owner._layers.Remove(this);
            }
        }
    }
}
