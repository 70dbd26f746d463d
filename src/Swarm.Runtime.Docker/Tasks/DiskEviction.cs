// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;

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
    private const int MaxMeasurementsPerSecond = 32;

    private readonly Lock _lock = new();
    private readonly HashSet<Layer> _layers = [];
    private bool _isSampling;

    /// <summary>Watches a container until the result is disposed. Returns null if the limit is disabled or enforced by quotas.</summary>
    /// <param name="measureInside">Measures the space that the files really take.</param>
    public IDisposable? Watch(DockerServices services, string containerId, Func<Task<long>> measureInside, Func<string, Task> evict)
    {
        if (services.Options.SandboxDiskLimitBytes == 0 || services.Capabilities.EnforcesDiskLimits)
        {
            return null;
        }

        var layer = new Layer(this, containerId, () => GetSizeAsync(services, containerId, measureInside), evict);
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

    /// <summary>Measures a running container now. Returns the reason to evict it, or null.</summary>
    public static async Task<string?> FindExcessAsync(DockerServices services, string containerId, Func<Task<long>> measureInside)
    {
        long limit = services.Options.SandboxDiskLimitBytes;
        bool isSampled = limit > 0 && !services.Capabilities.EnforcesDiskLimits;
        long bytes = isSampled ? await GetSizeAsync(services, containerId, measureInside) : 0;
        return bytes > limit ? DescribeExcess(bytes, limit) : null;
    }

    /// <summary>
    /// Measures the containers that are due, and evicts offenders. A measurement that misses the deadline is picked up by a later sample.
    /// Calls must not overlap.
    /// </summary>
    internal static async Task EnforceAsync(Layer[] layers, (long Free, long Total) space, long limit, ILogger logger, Task deadline)
    {
        long reserve = Math.Min(MaxReserveBytes, space.Total / 10);
        bool isLow = space.Free < reserve;
        bool isFreeingSpace = layers.Any(static l => !l.Eviction.IsCompleted);
        foreach (Layer layer in layers)
        {
            layer.Age++;
            layer.PeakFree = Math.Max(layer.PeakFree, space.Free);
        }

        List<Task> started = [];
        foreach (Layer layer in layers.Where(IsDue).OrderByDescending(static l => l.Age).Take(MaxMeasurementsPerSecond))
        {
            layer.Age = 0;
            layer.PeakFree = space.Free;
            layer.Measurement = MeasureAsync(layer);
            started.Add(layer.Measurement);
        }

        await Task.WhenAny(Task.WhenAll(started), deadline);
        List<Layer> grown = [];
        foreach (Layer layer in layers.Where(static l => l.Measurement is { IsCompleted: true }))
        {
            long? bytes = await layer.Measurement!;
            layer.Measurement = null;
            layer.Interval = bytes <= layer.Bytes ? Math.Min(2 * layer.Interval, MaxIntervalSeconds) : MinIntervalSeconds;
            if (bytes > layer.Bytes)
            {
                grown.Add(layer);
            }

            layer.Bytes = bytes ?? layer.Bytes;
            if (bytes > limit)
            {
                isFreeingSpace = true;
                layer.Eviction = EvictAsync(layer, DescribeExcess(bytes.Value, limit));
            }
        }

        // A container that is small or has stopped writing is not what is filling the disk.
        if (isLow && !isFreeingSpace && grown.MaxBy(static l => l.Bytes) is { } largest && largest.Bytes >= reserve / 2)
        {
            string reason = $"it had written {largest.Bytes >> 20} MiB when the node's free space fell below {reserve >> 20} MiB";
            largest.Eviction = EvictAsync(largest, reason);
        }

        bool IsDue(Layer layer) =>
            layer is { Measurement: null, Eviction.IsCompleted: true }
            && (layer.Age >= layer.Interval || layer.PeakFree - space.Free > (isLow ? reserve / 8 : limit - layer.Bytes));

        async Task<long?> MeasureAsync(Layer layer)
        {
            try
            {
                return await layer.Measure();
            }
            catch (Exception e)
            {
                DockerLog.DiskNotLimited(logger, layer.Id, e.Message);
                return null;
            }
        }

        async Task EvictAsync(Layer layer, string cause)
        {
            // If the eviction fails, the next measurement sees growth and tries again.
            layer.Bytes = 0;
            try
            {
                await layer.Evict(cause);
            }
            catch (Exception e)
            {
                DockerLog.DiskNotLimited(logger, layer.Id, e.Message);
            }
        }
    }

    private static string DescribeExcess(long bytes, long limit)
    {
        string cause = bytes == long.MaxValue ? "its files are too many or nested too deeply to check against" : "it exceeded";
        return $"{cause} the node's disk limit of {limit >> 20} MiB (SandboxDiskLimitBytes)";
    }

    internal static async Task<long> GetSizeAsync(DockerServices services, string containerId, Func<Task<long>> measureInside)
    {
        var parameters = new ContainerInspectParameters { IncludeSize = true };
        long started = services.Time.GetTimestamp();
        ContainerInspectResponse? state;
        try
        {
            state = await services.Access.CallIfExistsAsync<ContainerInspectResponse>(
                (client, token) => client.Containers.InspectContainerAsync(containerId, parameters, token),
                CancellationToken.None
            );
        }
        catch (Exception e) when (e is DockerApiException || services.Time.GetElapsedTime(started) > services.Options.CallTimeout / 2)
        {
            // A path that is too long defeats the engine, and too many files make it time out.
            try
            {
                return await measureInside();
            }
            catch (Core.SwarmException failure) when (failure.Code != Core.SwarmErrorCode.Unavailable)
            {
                // The guest is reachable, but can't walk the tree either, which counts as over the limit.
                return long.MaxValue;
            }
        }

        // A quota replaces the default limit.
        bool applies = state is { State.Running: true } && state.HostConfig?.StorageOpt?.ContainsKey("size") != true;
        long bytes = applies ? state?.SizeRw ?? 0 : 0;

        // Except for the containerd image store, the engine adds up file lengths, including the holes of sparse files.
        bool countsHoles = services.Info?.DriverStatus?.Any(static row => row is ["driver-type", ..]) != true;
        try
        {
            bool matters = bytes > Math.Min(services.Options.SandboxDiskLimitBytes, MaxReserveBytes / 2);
            return countsHoles && matters ? Math.Clamp(await measureInside(), 0, bytes) : bytes;
        }
        catch (Core.SwarmException)
        {
            return bytes;
        }
    }

    private async Task RunAsync(DockerServices services)
    {
        Task tick = Task.Delay(TimeSpan.FromSeconds(1), services.Time);
        while (true)
        {
            await tick;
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

            // Zeros turn off every rule that depends on free space.
            (long Free, long Total) space = EngineDisk.GetSpace(services.Access, services.Info).GetValueOrDefault();
            tick = Task.Delay(TimeSpan.FromSeconds(1), services.Time);
            await EnforceAsync(layers, space, services.Options.SandboxDiskLimitBytes, services.Logger, tick);
        }
    }

    internal sealed class Layer(DiskEviction owner, string id, Func<Task<long>> measure, Func<string, Task> evict) : IDisposable
    {
        public string Id => id;

        public Func<Task<long>> Measure => measure;

        public Func<string, Task> Evict => evict;

        /// <summary>Gets or sets the pending measurement, whose result is null if it fails.</summary>
        public Task<long?>? Measurement { get; set; }

        public Task Eviction { get; set; } = Task.CompletedTask;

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
