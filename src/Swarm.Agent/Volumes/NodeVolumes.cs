// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Sessions;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Agent.Volumes;

/// <summary>
/// Calls storage plugins on behalf of <see cref="VolumesMachine"/> and reports released volumes. Runs only in the agent's mailbox, except
/// for <see cref="GetPath"/> and <see cref="WaitAsync"/>.
/// </summary>
internal sealed partial class NodeVolumes
{
    // Some plugins return just before their mount appears. After that, waiting doesn't help.
    private static readonly TimeSpan MountTimeout = TimeSpan.FromSeconds(15);

    private readonly SwarmAgentOptions _options;
    private readonly Mailbox _mailbox;
    private readonly Mailbox _pluginMailbox;
    private readonly ILogger _logger;
    private readonly VolumesMachine _machine = new();
    private readonly MonotonicClock _clock;
    private readonly MailboxTimer _timer;
    private readonly CancellationToken _stopping;
    private readonly List<TaskCompletionSource> _waiters = [];
    private readonly SortedDictionary<string, LatestValue<NodeCSIInfo>> _descriptions = new(StringComparer.Ordinal);

    // The volumes whose last publish call succeeded without a visible mount.
    private readonly HashSet<string> _unmounted = new(StringComparer.Ordinal);
    private ImmutableSortedSet<string> _published = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>Initializes a new instance.</summary>
    /// <param name="options">The agent options. If no plugins are configured, tasks that use volumes are rejected.</param>
    /// <param name="mailbox">The agent's mailbox.</param>
    /// <param name="pluginMailbox">The mailbox for plugin calls, which may block on directory access.</param>
    /// <param name="logger">The logger.</param>
    /// <param name="stopping">
    /// A token that is canceled when the agent stops. Volumes stay published because tasks can outlive the agent.
    /// </param>
    internal NodeVolumes(SwarmAgentOptions options, Mailbox mailbox, Mailbox pluginMailbox, ILogger logger, CancellationToken stopping)
    {
        _stopping = stopping;
        _options = options;
        _mailbox = mailbox;
        _pluginMailbox = pluginMailbox;
        _logger = logger;
        _clock = new MonotonicClock(mailbox.Time);
        _timer = new MailboxTimer(mailbox, () => _clock.Now, Continue);
    }

    /// <summary>Gets a secret that a plugin needs.</summary>
    internal Func<string, Secret?> GetSecret { get; init; } = static _ => null;

    /// <summary>Determines whether any task on this node is still using a volume.</summary>
    internal Func<string, bool> IsUsed { get; init; } = static _ => false;

    /// <summary>Gets a volume's path, or null if it is unavailable. Can be called from any thread.</summary>
    internal string? GetPath(string id) =>
        Volatile.Read(ref _published).Contains(id) ? VolumePaths.Of(_options.VolumeDirectory, id).Published : null;

    /// <summary>Loads the volumes that this node published before a restart.</summary>
    /// <returns>
    /// The volumes, which the managers may since have removed, or an empty list if the disk does not respond within
    /// <see cref="SwarmAgentOptions.RpcTimeout"/>.
    /// </returns>
    internal async Task<IReadOnlyList<VolumeAssignment>> LoadAsync()
    {
        if (_options.VolumePlugins is not { RequiresDirectories: true } plugins)
        {
            return [];
        }

        using var limit = new CancellationTokenSource(SwarmAgentOptions.RpcTimeout, _mailbox.Time);
        try
        {
            IReadOnlyList<VolumeAssignment> stored = await ReadRecordsAsync().WaitAsync(limit.Token);
            return [.. stored.Where(v => plugins.Names.Contains(v.Driver?.Name ?? ""))];
        }
        catch (OperationCanceledException)
        {
            LogRecordNotRead(_logger, $"{_options.VolumeDirectory} is not responding");
            return [];
        }
    }

    /// <summary>Publishes a volume on this node.</summary>
    internal void Put(VolumeAssignment volume)
    {
        _machine.Put(volume, _clock.Now);
        Continue();
    }

    /// <summary>Releases a volume once its last task has stopped.</summary>
    internal void Remove(VolumeAssignment volume, bool isAwaited)
    {
        // Make new tasks wait until the volume is published again.
        Volatile.Write(ref _published, _published.Remove(volume.Id));
        _machine.Remove(volume, isAwaited, _clock.Now);
        Continue();
    }

    /// <summary>Starts any plugin calls that are due. Call this after a task stops.</summary>
    internal void Continue()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        foreach (VolumeStep step in _machine.Next(IsUsed, _clock.Now))
        {
            _mailbox.Observe(RunAsync(step));
        }

        _timer.Set(_machine.NextDue);
    }

    /// <summary>
    /// Collects node information from the plugins. Plugins that fail are omitted, so the node receives no tasks that need them.
    /// </summary>
    /// <param name="limit">Cancels the wait. The previous description is used for any plugin whose call is still pending.</param>
    /// <returns>The description, or null if the node has no plugins.</returns>
    internal async Task<NodeDescription?> DescribeAsync(CancellationToken limit)
    {
        if (_options.VolumePlugins is not { Names.Count: > 0 } plugins)
        {
            return null;
        }

        // Query plugins concurrently so that an unresponsive one does not delay the others.
        Task<NodeCSIInfo?>[] calls = [.. plugins.Names.Select(name => DescribeAsync(name, limit))];
        var description = new NodeDescription();
        foreach (Task<NodeCSIInfo?> call in calls)
        {
            if (await call is { } info)
            {
                description.CsiInfo.Add(info);
            }
        }

        return description;
    }

    /// <summary>Waits until all of a task's volumes are available. Can be called from any thread.</summary>
    /// <returns>A task that completes when the volumes are available.</returns>
    /// <exception cref="TaskControllerException">A volume did not become available in time.</exception>
    internal Task WaitAsync(ClusterTask task, CancellationToken cancellationToken) =>
        task.GetVolumes().All(v => GetPath(v.Id) is not null)
            ? Task.CompletedTask
            : _mailbox.RunAsync(() => WaitInMailboxAsync(task, cancellationToken));

    internal void Stop() => _timer.Stop();

    private Task<NodeCSIInfo?> DescribeAsync(string plugin, CancellationToken limit)
    {
        if (!_descriptions.TryGetValue(plugin, out LatestValue<NodeCSIInfo>? description))
        {
            description = new LatestValue<NodeCSIInfo>(() => ReadDescriptionAsync(plugin));
            _descriptions.Add(plugin, description);
        }

        return description.GetAsync(limit);
    }

    private async Task<NodeCSIInfo?> ReadDescriptionAsync(string name)
    {
        NodeCSIInfo? info = null;
        string error = await CallAsync(name, SwarmAgentOptions.RpcTimeout, async (plugin, token) =>
            info = await plugin.DescribeAsync(token)
        );
        if (info is null)
        {
            LogNotDescribed(_logger, name, error);
        }

        return info;
    }

    // Await here so that the task completes in this mailbox. Calling WaitAsync directly on the InvokeAsync task would resume on another
    // thread.
    private async Task<IReadOnlyList<VolumeAssignment>> ReadRecordsAsync() =>
        await _pluginMailbox.InvokeAsync(() => VolumeRecords.Load(_options.VolumeDirectory, reason => LogRecordNotRead(_logger, reason)));

    private void SignalChange()
    {
        foreach (TaskCompletionSource waiter in _waiters)
        {
            waiter.TrySetResult();
        }

        _waiters.Clear();
    }

    private async Task WaitForChangeAsync(CancellationToken cancellationToken)
    {
        // Avoid Task.WaitAsync, which would resume on another thread.
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiters.Add(waiter);
        using (cancellationToken.Register(static waiter => ((TaskCompletionSource)waiter!).TrySetResult(), waiter))
        {
            await waiter.Task;
        }

        _waiters.Remove(waiter);
        cancellationToken.ThrowIfCancellationRequested();
    }

    private async Task WaitInMailboxAsync(ClusterTask task, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(Timeout.InfiniteTimeSpan, _mailbox.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken, _stopping);
        (SessionConnection? Connection, TimeSpan Timeout) timed = default;
        while (task.GetVolumes().FirstOrDefault(v => GetPath(v.Id) is null) is { } missing)
        {
            // Time out only while connected, because without a manager the node cannot tell whether the volume will become available.
            TimeSpan timeout = _unmounted.Contains(missing.Id) ? MountTimeout : SwarmAgentOptions.VolumeTimeout;
            if (timed != (_connection, timeout))
            {
                timed = (_connection, timeout);
                limit.CancelAfter(_connection is null ? Timeout.InfiniteTimeSpan : timeout);
            }

            try
            {
                await WaitForChangeAsync(end.Token);
            }
            catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                string error = _machine.ErrorOf(missing.Id);
                throw new TaskControllerException(
                    $"volume {missing.Source} is not available on this node: "
                        + (
                            error.Length > 0
                                ? error
                                : "the managers have not attached it. Check it with 'swarmctl volume inspect' "
                                    + "(in C#: Volumes.GetAsync)."
                        )
                );
            }
        }
    }

    // Runs in the background and reports its result to the state machine.
    private async Task RunAsync(VolumeStep step)
    {
        VolumePaths paths = VolumePaths.Of(_options.VolumeDirectory, step.Volume.Id);
        bool isUnmounted = false;
        string error = await CallAsync(step.Volume.Driver?.Name ?? "", SwarmAgentOptions.VolumeCallTimeout, async (plugin, token) =>
        {
            if (step.IsRemoved)
            {
                await plugin.UnpublishAsync(step.Volume, paths, token);
                return;
            }

            await plugin.PublishAsync(step.Volume, paths, ReadSecrets(step.Volume), token);
            isUnmounted = !plugin.IsMounted(paths);
        });
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        _unmounted.Remove(step.Volume.Id);
        if (isUnmounted)
        {
            _unmounted.Add(step.Volume.Id);
            error =
                $"the plugin reported success, but this node sees nothing mounted in {paths.Directory}. If the plugin or the node runs in "
                + $"a container, start it with '-v {paths.Directory}:{paths.Directory}:rshared', and not with 'docker plugin install'";
        }

        if (error.Length > 0)
        {
            LogFailed(_logger, step.Volume.Id, step.IsRemoved ? "release" : "attach", error);
        }

        bool isReleased = _machine.CallCompleted(step, error, _clock.Now);
        if (_machine.IsAvailable(step.Volume.Id))
        {
            Volatile.Write(ref _published, _published.Add(step.Volume.Id));
        }

        if (isReleased)
        {
            _released.Add(step.Volume.Id);
            _mailbox.Observe(ReportAsync());
        }

        SignalChange();
        Continue();
    }

    private Dictionary<string, string> ReadSecrets(VolumeAssignment volume) =>
        volume.Secrets.ToDictionary(
            static s => s.Key,
            s =>
                GetSecret(s.Secret)?.Spec.Data.ToStringUtf8()
                ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"this node has not yet received secret {s.Secret}"),
            StringComparer.Ordinal
        );

    // Returns the error message, or an empty string on success.
    private async Task<string> CallAsync(string name, TimeSpan timeout, Func<NodeVolumePlugin, CancellationToken, Task> call)
    {
        if (_options.FindVolumePlugin(name) is not { } plugin)
        {
            return $"this node has no volume plugin {name}";
        }

        using var limit = new CancellationTokenSource(timeout, _mailbox.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _stopping);
        try
        {
            await _pluginMailbox.RunAsync(() => call(plugin, end.Token));
            return "";
        }
        catch (Exception e)
        {
            // The plugin call or directory access failed. The state machine will retry.
            return limit.IsCancellationRequested
                ? $"plugin {name} did not respond within {timeout.TotalSeconds:0.###} s"
                : ErrorText.Of(e).ReplaceLineEndings(" ");
        }
    }

    [LoggerMessage(
        EventId = 130,
        EventName = "VolumeFailed",
        Level = LogLevel.Warning,
        Message = "Failed to {What} volume {VolumeId} on this node: {Reason}"
    )]
    private static partial void LogFailed(ILogger logger, string volumeId, string what, string reason);

    [LoggerMessage(
        EventId = 131,
        EventName = "VolumePluginFailed",
        Level = LogLevel.Warning,
        Message = "Volume plugin {Plugin} failed to describe this node, so tasks that use it will not be scheduled here: {Reason}"
    )]
    private static partial void LogNotDescribed(ILogger logger, string plugin, string reason);

    [LoggerMessage(
        EventId = 133,
        EventName = "VolumeRecordNotRead",
        Level = LogLevel.Warning,
        Message = "Failed to read this node's volume records. Those volumes will be released only when the managers request it: {Reason}"
    )]
    private static partial void LogRecordNotRead(ILogger logger, string reason);
}
