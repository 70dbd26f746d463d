// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Limits the log of a container, if nobody else does. Otherwise the driver <c>json-file</c> fills the disk. Thread-safe.</summary>
#pragma warning disable CA1001 // The semaphore never creates a wait handle.
internal sealed class LogLimit
#pragma warning restore CA1001
{
    private const string JsonFile = "json-file";
    private const string MaxSize = "max-size";

    private readonly SemaphoreSlim _reading = new(1);
    private volatile LogConfig? _ofEngine;

    /// <summary>Gets or sets the default driver of the engine. Empty while it is unknown.</summary>
    public string DefaultDriver { get; set; } = "";

    /// <summary>The engine may have started again, with other settings.</summary>
    public void OnConnected() => _ofEngine = null;

    /// <summary>Adds the limit to a container whose image exists. It is the same as that of Docker's driver <c>local</c>.</summary>
    public async Task AddAsync(CreateContainerParameters container, string nodeId, DockerServices services, CancellationToken stop)
    {
        HostConfig host = container.HostConfig!;
        string driver = host.LogConfig?.Type is { Length: > 0 } own ? own : DefaultDriver;
        if (driver != JsonFile || DefaultDriver.Length == 0 || HasLimit(host.LogConfig))
        {
            return;
        }

        LogConfig engine = await GetDefaultsAsync(container.Image, nodeId, services, stop);
        if (engine.Type == JsonFile ? HasLimit(engine) : host.LogConfig?.Type != JsonFile)
        {
            return;
        }

        var options = new SortedDictionary<string, string>(
            host.LogConfig?.Config ?? new Dictionary<string, string>(),
            StringComparer.Ordinal
        );
        options.Add(MaxSize, "20m");
        options.TryAdd("max-file", "5");
        host.LogConfig = new LogConfig { Type = JsonFile, Config = options };
    }

    private static bool HasLimit(LogConfig? config) => config?.Config?.ContainsKey(MaxSize) == true;

    // No call returns the default options of an engine. Only a container shows them, also if it never starts.
    private async Task<LogConfig> GetDefaultsAsync(string image, string nodeId, DockerServices services, CancellationToken stop)
    {
        await _reading.WaitAsync(stop);
        try
        {
            if (_ofEngine is { } known)
            {
                return known;
            }

            LogConfig found = (await services.ProbeAsync($"swarm-log-settings-{nodeId}", image, stop))?.HostConfig?.LogConfig
                ?? new LogConfig();
            _ofEngine = found;
            return found;
        }
        finally
        {
            _reading.Release();
        }
    }
}
