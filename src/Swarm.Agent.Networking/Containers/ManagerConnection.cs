// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Agent.Networking;

/// <summary>Tracks the connection to the current session's manager. Thread-safe.</summary>
internal sealed class ManagerConnection
{
    private readonly Lock _lock = new();
    private volatile CallInvoker? _current;
    private TaskCompletionSource<CallInvoker> _next = NewSignal();

    /// <summary>The current call invoker, or null if there is no session.</summary>
    public CallInvoker? Current => _current;

    /// <summary>Sets the connection for a new session.</summary>
    public void Set(CallInvoker manager)
    {
        lock (_lock)
        {
            _current = manager;
            _next.SetResult(manager);
            _next = NewSignal();
        }
    }

    /// <summary>Clears a closed session's connection, unless a newer one has replaced it.</summary>
    public void Remove(CallInvoker manager)
    {
        lock (_lock)
        {
            _current = ReferenceEquals(_current, manager) ? null : _current;
        }
    }

    /// <summary>Gets the current connection, waiting for a session if necessary.</summary>
    public Task<CallInvoker> GetAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            return _current is { } manager ? Task.FromResult(manager) : _next.Task.WaitAsync(cancellationToken);
        }
    }

    private static TaskCompletionSource<CallInvoker> NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
