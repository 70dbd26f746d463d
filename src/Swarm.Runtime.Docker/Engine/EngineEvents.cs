// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json;
using System.Threading.Channels;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Runtime.Docker.Containers;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Reads the engine's event stream and signals the affected container watches. All watches are signaled on reconnect, since events may have
/// been missed. Thread-safe.
/// </summary>
internal sealed class EngineEvents(
    EngineAccess access,
    DockerExecutorOptions options,
    TimeProvider time,
    ILogger logger,
    Func<CancellationToken, Task> connected
) : IAsyncDisposable
{
    // The engine sends no heartbeats, so a stream that a proxy has stopped forwarding looks idle. It is replaced after this many call
    // timeouts.
    private const int MaxIdleTimeouts = 5;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, List<ContainerWatch>> _watches = new(StringComparer.Ordinal);
    private Task? _loop;
    private CancellationTokenSource? _reopen;
    private int _outages;

    /// <summary>Gets a counter that is incremented whenever the engine connection fails.</summary>
    public int Outages => Volatile.Read(ref _outages);

    /// <summary>Called with the container ID and task ID when a container starts. Must not block.</summary>
    public Action<string, string> OnContainerStarted { get; init; } = static (_, _) => { };

    /// <summary>Called when any container is renamed, including one that a user created. Must not block.</summary>
    public Action OnContainerRenamed { get; init; } = static () => { };

    public ContainerWatch Watch(string containerId)
    {
        var watch = new ContainerWatch(containerId, End);
        lock (_lock)
        {
            if (!_watches.TryGetValue(containerId, out List<ContainerWatch>? list))
            {
                list = [];
                _watches.Add(containerId, list);
            }

            list.Add(watch);
        }

        Start();
        return watch;
    }

    public void Start()
    {
        lock (_lock)
        {
            _loop ??= FollowAsync(_stop.Token);
        }
    }

    /// <summary>Reopens the stream soon. This reruns the connection callback, and so retries any of its work that has failed.</summary>
    public void Reopen()
    {
        lock (_lock)
        {
            _reopen?.CancelAfter(options.ReconnectDelay);
        }

        Start();
    }

    public async ValueTask DisposeAsync()
    {
        Task? loop;
        lock (_lock)
        {
            loop = _loop ??= Task.CompletedTask;
        }

        await _stop.CancelAsync();
        await loop;
        _stop.Dispose();
    }

    private async Task FollowAsync(CancellationToken stop)
    {
        await Task.Yield();
        bool lost = false;
        while (!stop.IsCancellationRequested)
        {
            using var reopen = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, reopen.Token);
            try
            {
                await FollowOnceAsync(lost, reopen, either.Token);
            }
            catch (OperationCanceledException) when (either.IsCancellationRequested)
            {
                lost = false;
                continue;
            }
            catch (Exception e)
            {
                // Every wait depends on this loop, so no error may end it.
                if (!lost && !stop.IsCancellationRequested)
                {
                    DockerLog.EventsStopped(logger, access.Endpoint, e.Message);
                }
            }
            finally
            {
                lock (_lock)
                {
                    _reopen = null;
                }
            }

            lost = true;
            Interlocked.Increment(ref _outages);
            access.Invalidate();
            try
            {
                await Task.Delay(options.ReconnectDelay, time, stop);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private async Task FollowOnceAsync(bool lost, CancellationTokenSource reopen, CancellationToken stop)
    {
        var desired = new ContainerEventsParameters { Filters = EngineAccess.Filters(("type", ["container"])) };
#pragma warning disable CS0618 // The other overload does not signal when the stream opens, so early events could be missed.
        await using Stream stream = await access.CallAsync<Stream>(
            (client, token) => client.System.MonitorEventsAsync(desired, token),
            stop
        );
#pragma warning restore CS0618
        lock (_lock)
        {
            _reopen = reopen;
        }

        if (lost)
        {
            DockerLog.EngineReconnected(logger, access.Endpoint);
        }

        SignalAll();

        // The callback can be slow, because it waits for containers to stop. Keep reading in the meantime, since the engine drops unread
        // events.
        using var both = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task reading = ReadAsync(stream, both);
        try
        {
            await connected(both.Token);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            // The stream closed first. Awaiting the reader below rethrows the cause.
        }
        catch
        {
            await both.CancelAsync();
            await reading.ContinueWith(static _ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
            throw;
        }

        await reading;
    }

    private async Task ReadAsync(Stream stream, CancellationTokenSource both)
    {
        await Task.Yield();
        try
        {
            TimeSpan maxIdle = options.CallTimeout * MaxIdleTimeouts;
            await using ITimer idle = time.CreateTimer(_ => Reopen(), null, maxIdle, Timeout.InfiniteTimeSpan);
            using var reader = new StreamReader(stream);
            while (await reader.ReadLineAsync(both.Token) is { } line)
            {
                idle.Change(maxIdle, Timeout.InfiniteTimeSpan);
                if (line.Length > 0 && EngineEvent.Parse(line) is { } change && change.ContainerId is { } id)
                {
                    Signal(id, change.Action == "kill");
                    if (change.Action == "start" && change.TaskId is { } taskId)
                    {
                        OnContainerStarted(id, taskId);
                    }

                    if (change.Action == "rename")
                    {
                        OnContainerRenamed();
                    }
                }
            }

            throw access.CreateUnreachableError("its event stream was closed");
        }
        finally
        {
            await both.CancelAsync();
        }
    }

    private void Signal(string id, bool isKill)
    {
        lock (_lock)
        {
            foreach (ContainerWatch watch in _watches.GetValueOrDefault(id) ?? [])
            {
                watch.WasKilled |= isKill;
                watch.Signal();
            }
        }
    }

    private void SignalAll()
    {
        lock (_lock)
        {
            foreach (List<ContainerWatch> list in _watches.Values)
            {
                list.ForEach(static watch => watch.Signal());
            }
        }
    }

    private void End(ContainerWatch watch)
    {
        lock (_lock)
        {
            if (_watches.TryGetValue(watch.ContainerId, out List<ContainerWatch>? list) && list.Remove(watch) && list.Count == 0)
            {
                _watches.Remove(watch.ContainerId);
            }
        }
    }
}

/// <summary>An event from the engine's event stream.</summary>
/// <param name="ContainerId">The container ID, or null if the event has none.</param>
/// <param name="Action">What happened, such as <c>start</c> or <c>die</c>.</param>
/// <param name="TaskId">The container's task ID, or null if no node created it.</param>
/// <param name="ExitCode">The exit code of a <c>die</c> event; otherwise, null.</param>
internal readonly record struct EngineEvent(string? ContainerId, string? Action, string? TaskId, int? ExitCode)
{
    /// <exception cref="JsonException">The line is not valid JSON.</exception>
    public static EngineEvent Parse(string line)
    {
        using JsonDocument message = JsonDocument.Parse(line);
        JsonElement actor = Find(message.RootElement, "Actor");
        JsonElement attributes = Find(actor, "Attributes");
        string? action = Text(message.RootElement, "Action");
        bool hasCode = int.TryParse(Text(attributes, "exitCode"), CultureInfo.InvariantCulture, out int code) && action == "die";
        string? taskId = Text(attributes, ContainerLabels.Owner) is null ? null : Text(attributes, ContainerLabels.TaskId);
        return new EngineEvent(Text(actor, "ID"), action, taskId, hasCode ? code : null);
    }

    private static JsonElement Find(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out JsonElement value) ? value : default;

    private static string? Text(JsonElement parent, string name) =>
        Find(parent, name) is { ValueKind: JsonValueKind.String } value ? value.GetString() : null;
}

/// <summary>Signals that the state of one container may have changed, because of an event or a lost connection to the engine.</summary>
internal sealed class ContainerWatch(string containerId, Action<ContainerWatch> end) : IDisposable
{
    // One pending signal is enough, because the receiver always reads the latest container state.
    private readonly Channel<bool> _signals = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
    );

    public string ContainerId => containerId;

    /// <summary>Gets or sets whether the engine has sent the container a signal.</summary>
    public bool WasKilled { get; set; }

    public void Signal() => _signals.Writer.TryWrite(true);

    public async Task WaitAsync(CancellationToken cancellationToken) => await _signals.Reader.ReadAsync(cancellationToken);

    public void Dispose() => end(this);
}
