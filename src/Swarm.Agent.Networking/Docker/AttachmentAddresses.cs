// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Runtime;

namespace Swarm.Agent.Networking;

/// <summary>
/// Requests and releases addresses for user-started containers. The managers track each allocation as a task on this node with no service.
/// Thread-safe.
/// </summary>
internal sealed class AttachmentAddresses : IAsyncDisposable
{
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly UnusedAttachments _unused = new(GracePeriod);
    private readonly IContainerHost _host;
    private readonly Func<IReadOnlySet<string>> _used;
    private readonly TimeSpan _limit;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Task _loop;
    private TaskCompletionSource _changed = NewSignal();

    /// <summary>Starts the background loop that releases unused addresses.</summary>
    /// <param name="host">The node's networks.</param>
    /// <param name="used">Gets the ids of the tasks whose containers are connected.</param>
    /// <param name="limit">How long a starting container waits for its address.</param>
    /// <param name="logger">Receives errors.</param>
    public AttachmentAddresses(IContainerHost host, Func<IReadOnlySet<string>> used, TimeSpan limit, TimeProvider time, ILogger logger)
    {
        _host = host;
        _used = used;
        _limit = limit;
        _time = time;
        _logger = logger;
        _loop = ReleaseUnusedAsync(_stop.Token);
    }

    /// <summary>Requests an address.</summary>
    /// <param name="networkId">The cluster network ID.</param>
    /// <param name="requested">The address the user requested, or null for any address.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="TaskControllerException">No address could be allocated. Temporary if no manager responded.</exception>
    public async Task<NetworkTask> AttachAsync(string networkId, IPAddress? requested, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(_limit, _time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token, _stop.Token);
        string? taskId = null;
        try
        {
            // The engine's request has no container ID. The executor reports it later in the task status.
            var request = new AttachNetworkRequest { Config = new NetworkAttachmentConfig { Target = networkId } };
            if (requested is not null)
            {
                request.Config.Addresses.Add(requested.ToString());
            }

            var manager = new ResourceAllocator.ResourceAllocatorClient(await _host.GetManagerAsync(both.Token));
            taskId = (await manager.AttachNetworkAsync(request, cancellationToken: both.Token)).AttachmentId;
            return await WaitForAddressAsync(taskId, networkId, both.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException)
        {
            if (taskId is not null)
            {
                Release(taskId);
            }

            bool isRefused =
                e is RpcException rpc
                && rpc.StatusCode is not (StatusCode.Unavailable or StatusCode.Cancelled or StatusCode.DeadlineExceeded);
            throw new TaskControllerException(
                taskId is null && !isRefused ? TaskControllerErrorKind.Temporary : TaskControllerErrorKind.Fatal,
                limit.IsCancellationRequested || e is not RpcException rejection
                    ? GetTimeoutReason(taskId)
                    : RpcErrors.ToSwarmException(rejection).Message,
                e
            );
        }
    }

    /// <summary>Releases a task's addresses in the background, retrying until it succeeds.</summary>
    public void Release(string taskId)
    {
        lock (_lock)
        {
            _unused.Release(taskId);
        }

        OnChanged();
    }

    /// <summary>Signals that the node's tasks have changed.</summary>
    public void OnChanged()
    {
        lock (_lock)
        {
            TaskCompletionSource changed = _changed;
            _changed = NewSignal();
            changed.TrySetResult();
        }
    }

    /// <summary>Cancels all requests. Later requests fail immediately.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _loop;
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static string GetTimeoutReason(string? taskId) =>
        taskId is null
            ? "no manager is responding. Check the managers with 'swarmctl node ls', then start the container again."
            : "timed out waiting for the managers to assign an address. The network may have no free addresses, or the --ip address "
                + "may be in use: "
                + "check the network with 'swarmctl network inspect'.";

    private async Task<NetworkTask> WaitForAddressAsync(string taskId, string networkId, CancellationToken stop)
    {
        while (true)
        {
            // Capture the signal before checking, so that a concurrent change isn't missed.
            Task changed = GetSignal();
            if (
                _host.Tasks.FirstOrDefault(t => t.Id == taskId) is { } task
                && task.Networks.Any(n => n.NetworkId == networkId && n.Addresses.Count > 0)
            )
            {
                return task;
            }

            await changed.WaitAsync(stop);
        }
    }

    private Task GetSignal()
    {
        lock (_lock)
        {
            return _changed.Task;
        }
    }

    private async Task ReleaseUnusedAsync(CancellationToken stop)
    {
        await Task.Yield();
        var clock = new MonotonicClock(_time);
        while (!stop.IsCancellationRequested)
        {
            Task changed = GetSignal();
            IReadOnlyList<NetworkTask> tasks = _host.Tasks;
            IReadOnlySet<string> used = _used();
            IReadOnlyList<string> due;
            lock (_lock)
            {
                due = _unused.GetDue(tasks, used, clock.Now);
            }

            try
            {
                bool isDone = true;
                foreach (string taskId in due)
                {
                    isDone &= await TryDetachAsync(taskId, stop);
                }

                await (isDone ? changed.WaitAsync(GracePeriod, _time, stop) : Task.Delay(RetryDelay, _time, stop));
            }
            catch (TimeoutException)
            {
                // Time for the next periodic check.
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private async Task<bool> TryDetachAsync(string taskId, CancellationToken stop)
    {
        var manager = new ResourceAllocator.ResourceAllocatorClient(await _host.GetManagerAsync(stop));
        using var limit = new CancellationTokenSource(_limit, _time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
        try
        {
            await manager.DetachNetworkAsync(new DetachNetworkRequest { AttachmentId = taskId }, cancellationToken: both.Token);
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.NotFound)
        {
            // The task was already removed.
        }
        catch (RpcException e)
        {
            stop.ThrowIfCancellationRequested();
            DockerPluginLog.AddressNotReleased(_logger, taskId, RpcErrors.ToSwarmException(e).Message);
            return false;
        }

        lock (_lock)
        {
            _unused.Removed(taskId);
        }

        return true;
    }
}
