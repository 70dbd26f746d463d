// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Gateway.Proxying;

/// <summary>The connection to one node's own port, and whether it works. This class is thread-safe.</summary>
internal sealed class NodePath(IRpcConnection connection, TimeProvider time) : IAsyncDisposable
{
    /// <summary>How long to wait for the node alone. A tunnel keeps its path, so the direct one is worth a short wait.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private Task _probe = Task.CompletedTask;
    private long? _probedAt;
    private bool _isSilent;
    private int _users = 1;
    private volatile string? _problem = "it has not answered yet";

    /// <summary>Gets why the node can't be reached directly, or null if it can.</summary>
    public string? Problem => _problem;

    /// <summary>Finds out in the background whether a node that has failed works again.</summary>
    public Task ProbeAsync()
    {
        lock (_lock)
        {
            if (_problem is not null && _probe.IsCompleted && (_probedAt is not { } last || time.GetElapsedTime(last) >= ProbeInterval))
            {
                _probe = Task.Run(RunProbeAsync);
            }

            return _probe;
        }
    }

    /// <summary>Opens a channel.</summary>
    /// <exception cref="IOException">The node can't be reached, or does not accept this gateway.</exception>
    public async Task<TaskChannel> OpenAsync(TaskRequest request, CancellationToken cancellationToken)
    {
        // Behind a firewall, every request would wait.
        if (ProbeAsync() is { IsCompleted: false } probe && !Volatile.Read(ref _isSilent))
        {
            await probe.WaitAsync(cancellationToken);
        }

        if (_problem is not null || !TryAddUser())
        {
            throw new IOException(_problem);
        }

        TaskChannel? channel = null;
        try
        {
            await TryCallAsync(
                async () => channel = await TaskChannel.OpenDirectAsync(connection.Invoker, request, time, cancellationToken),
                cancellationToken
            );
            return channel ?? throw new IOException(_problem);
        }
        finally
        {
            _ = ReleaseAsync(channel?.Closed ?? Task.CompletedTask);
        }
    }

    /// <summary>Closes the connection once its tunnels have ended.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            return --_users == 0 ? connection.DisposeAsync() : ValueTask.CompletedTask;
        }
    }

    private bool TryAddUser()
    {
        lock (_lock)
        {
            return _users > 0 && ++_users > 0;
        }
    }

    private async Task ReleaseAsync(Task closed)
    {
        await closed;
        await DisposeAsync();
    }

    // The node answers only callers that it accepts.
    private async Task RunProbeAsync()
    {
        using var timeout = new CancellationTokenSource(ProbeTimeout, time);
        await TryCallAsync(
            async () =>
            {
                using AsyncDuplexStreamingCall<TaskFrame, TaskFrame> call = new DirectStreams.DirectStreamsClient(connection.Invoker).Open(
                    cancellationToken: timeout.Token
                );
                await call.ResponseStream.MoveNext(timeout.Token);
            },
            timeout.Token
        );
        lock (_lock)
        {
            _probedAt = time.GetTimestamp();
        }
    }

    private async Task TryCallAsync(Func<Task> call, CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();
        try
        {
            await call();
            _problem = null;
        }
        catch (Exception e) when (e is SwarmException or RpcException or OperationCanceledException or ObjectDisposedException)
        {
            // A request that leaves early says nothing about the node.
            bool isSilent = time.GetElapsedTime(start) >= Patience / 2;
            if (isSilent || !cancellationToken.IsCancellationRequested)
            {
                Volatile.Write(ref _isSilent, isSilent);
                _problem = e switch
                {
                    _ when cancellationToken.IsCancellationRequested => "it is not responding",
                    RpcException rpc => RpcErrors.ToSwarmException(rpc).Message,
                    _ => e.Message,
                };
            }
        }
    }
}
