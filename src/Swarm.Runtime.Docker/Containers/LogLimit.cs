// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Runtime.Docker.Logs;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>
/// Caps a container's log size when no limit is configured, so that the <c>json-file</c> driver cannot fill the disk. Thread-safe.
/// </summary>
#pragma warning disable CA1001 // The semaphore never creates a wait handle.
internal sealed class LogLimit
#pragma warning restore CA1001
{
    private const string JsonFile = "json-file";
    private const string MaxSize = "max-size";

    private readonly SemaphoreSlim _reading = new(1);
    private volatile LogConfig? _engineDefaults;
    private bool _hasWarned;

    /// <summary>Gets or sets the engine's default log driver, or an empty string if not yet known.</summary>
    public string DefaultDriver { get; set; } = "";

    /// <summary>Clears the cached defaults, since the engine may have restarted with different settings.</summary>
    public void OnConnected() => _engineDefaults = null;

    /// <summary>Applies the same size limit as Docker's <c>local</c> driver. The container's image must already be present.</summary>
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

    /// <summary>Warns about the first container whose log can lose output without a notice.</summary>
    public void WarnIfOneFile(LogConfig? config, string taskId, ILogger logger)
    {
        if (new LogRotation(config).DropsWithoutNotice && !Interlocked.Exchange(ref _hasWarned, true))
        {
            DockerLog.LogKeepsOneFile(logger, taskId);
        }
    }

    private static bool HasLimit(LogConfig? config) => config?.Config?.ContainsKey(MaxSize) == true;

    // The API does not expose the engine's default log options, so read them from a probe container that is never started.
    private async Task<LogConfig> GetDefaultsAsync(string image, string nodeId, DockerServices services, CancellationToken stop)
    {
        await _reading.WaitAsync(stop);
        try
        {
            if (_engineDefaults is { } known)
            {
                return known;
            }

            LogConfig found = (await services.ProbeAsync($"swarm-log-settings-{nodeId}", image, stop)).HostConfig?.LogConfig
                ?? new LogConfig();
            _engineDefaults = found;
            return found;
        }
        finally
        {
            _reading.Release();
        }
    }
}
