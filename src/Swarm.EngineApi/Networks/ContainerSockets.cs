// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.Runtime.Docker;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.EngineApi.Networks;

/// <summary>
/// Gives standalone containers this API when they mount the engine's socket, because tools such as Traefik expect to find the cluster
/// there. The executor does the same for tasks, and both are enabled by <see cref="DockerExecutorOptions.ApiSocket"/>. Thread-safe.
/// </summary>
internal sealed class ContainerSockets(
    IOptions<DockerEngineApiOptions> options,
    IOptions<DockerExecutorOptions> executor,
    INodeEngine engine,
    IHostApplicationLifetime lifetime,
    TimeProvider time,
    ILogger<ContainerSockets> logger
) : BackgroundService
{
    // An engine that takes longer to respond has started after the copy was created, so it needs no help.
    private const int MaxAttempts = 120;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly string _api = executor.Value.ApiSocket ?? "";
    private readonly string _engine = options.Value.Engine is { Scheme: "unix" } address ? address.LocalPath : "";

    // Whether the copy is on a shared mount, or null until this process has created it.
    private bool? _isShared;

    [SupportedOSPlatformGuard("linux")]
    private bool IsEnabled => OperatingSystem.IsLinux() && _api.Length > 0 && _engine.Length > 0;

    /// <summary>Redirects the socket mounts in a container creation request.</summary>
    /// <param name="host">The request's <c>HostConfig</c>, or null.</param>
    /// <returns>True if the request was changed.</returns>
    /// <exception cref="EngineApiException">The socket cannot be made available.</exception>
    public bool Redirect(JsonNode? host)
    {
        if (!IsEnabled || host is not JsonObject config)
        {
            return false;
        }

        // Convert binds to mounts. If the engine starts before this API, it would create a directory in place of a missing bind source.
        foreach (JsonNode? bind in config.GetItems("Binds").ToArray())
        {
            string[] parts = bind.AsText().Split(':');
            if (parts.Length is not (2 or 3) || !IsReplaced(parts[0]))
            {
                continue;
            }

            config["Binds"]!.AsArray().Remove(bind);
            config["Mounts"] = config.GetItems("Mounts").Append(ToMount(parts)).ToJson();
        }

        bool isChanged = false;
        foreach (JsonNode? mount in config.GetItems("Mounts"))
        {
            if (mount.GetText("Type") != "bind" || !IsReplaced(mount.GetText("Source")))
            {
                continue;
            }

            isChanged = true;
            mount!["Source"] = SocketCopies.GetSharedPath(_api);
            if (Renew())
            {
                JsonObject bindOptions = mount.Get("BindOptions")?.DeepClone() as JsonObject ?? [];
                bindOptions["Propagation"] = "rslave";
                mount["BindOptions"] = bindOptions;
            }
        }

        return isChanged;
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (!IsEnabled)
        {
            return;
        }

        // The web server creates the socket after hosted services have started.
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registration = lifetime.ApplicationStarted.Register(started.SetResult);
        try
        {
            await started.Task.WaitAsync(stoppingToken);
            Renew();
            string copy = SocketCopies.GetSharedPath(_api);
            for (int attempt = 0; attempt < MaxAttempts && engine.Exists && !await TryStartWaitingAsync(copy, stoppingToken); attempt++)
            {
                await Task.Delay(RetryDelay, time, stoppingToken);
            }
        }
        catch (EngineApiException e)
        {
            EngineApiLog.SocketNotShared(logger, e.Message);
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // The application is stopping.
        }
    }

    // A bind has the form SOURCE:TARGET[:OPTIONS].
    private static JsonObject ToMount(string[] bind) =>
        new()
        {
            ["Type"] = "bind",
            ["Source"] = bind[0],
            ["Target"] = bind[1],
            ["ReadOnly"] = bind.Length > 2 && bind[2].Split(',').Contains("ro"),
        };

    // Compare files rather than paths, because /var/run is usually a link to /run. A container with the engine's socket already controls
    // the machine, so this API grants it nothing more, unless the engine runs as another user, such as a rootless one.
    [SupportedOSPlatform("linux")]
    private bool IsReplaced(string source)
    {
        if (source == _api || source == SocketCopies.GetSharedPath(_api))
        {
            return true;
        }

        // Leave other sources alone, since examining one on a stalled network share would block.
        if (!Path.IsPathRooted(source) || Path.GetFileName(source) != Path.GetFileName(_engine))
        {
            return false;
        }

        try
        {
            var file = FileStatus.Get(source, followLink: true);
            return file.Kind != FileKind.None
                && file == FileStatus.Get(_engine, followLink: true)
                && file.User == FileStatus.Get(_api).User;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // The engine can mount paths that this process cannot read. Its socket is not one of them.
            return false;
        }
    }

    [SupportedOSPlatform("linux")]
    private bool Renew()
    {
        lock (_lock)
        {
            try
            {
                _isShared ??= SocketCopies.RenewShared(_api);
                return _isShared.Value;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw EngineApiException.ServerError(
                    $"containers cannot mount the Docker socket: {e.Message.TrimEnd('.')}. Check that the API listens at {_api}, "
                        + "in a directory that this user can write to."
                );
            }
        }
    }

    // After a reboot, the engine can start before the copy exists. It then gives up on these containers despite their restart policy.
    private async Task<bool> TryStartWaitingAsync(string copy, CancellationToken cancellationToken)
    {
        using JsonDocument? list = await engine.GetAsync("/containers/json?all=1", cancellationToken);
        if (list is not { RootElement.ValueKind: JsonValueKind.Array })
        {
            return false;
        }

        IEnumerable<string> stopped =
            from container in JsonArray.Create(list.RootElement)!
            where container.GetText("State") is "created" or "exited"
            where container.GetItems("Mounts").Any(m => m.GetText("Source") == copy)
            select Uri.EscapeDataString(container.GetText("Id"));
        bool isDone = true;
        foreach (string id in stopped)
        {
            using JsonDocument? found = await engine.GetAsync($"/containers/{id}/json", cancellationToken);
            JsonObject? container = found is { RootElement.ValueKind: JsonValueKind.Object } ? JsonObject.Create(found.RootElement) : null;
            string policy = container.Get("HostConfig").Get("RestartPolicy").GetText("Name");
            string error = container.Get("State").GetText("Error");

            // The error names the first part of the path that was missing, which can be the directory of the API's socket.
            bool isWaiting = policy is not ("" or "no") && error.Contains(Path.GetDirectoryName(_api)!, StringComparison.Ordinal);
            if (isWaiting)
            {
                using JsonDocument? ignored = await engine.PostAsync($"/containers/{id}/start", body: null, cancellationToken);
            }

            // The next pass shows whether the start took effect.
            isDone &= container is not null && !isWaiting;
        }

        return isDone;
    }
}
