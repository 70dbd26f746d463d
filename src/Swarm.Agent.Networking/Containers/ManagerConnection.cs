// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Agent.Networking;

/// <summary>The connection to the manager of the current session. Thread-safe.</summary>
internal sealed class ManagerConnection
{
    private readonly Lock _lock = new();
    private volatile CallInvoker? _current;
    private TaskCompletionSource<CallInvoker> _next = NewSignal();

    /// <summary>Calls the manager of the current session. Null while there is no session.</summary>
    public CallInvoker? Current => _current;

    /// <summary>Sets the manager of a new session.</summary>
    public void Set(CallInvoker manager)
    {
        lock (_lock)
        {
            _current = manager;
            _next.SetResult(manager);
            _next = NewSignal();
        }
    }

    /// <summary>Removes the manager after its session has ended, if there is no new session yet.</summary>
    public void Remove(CallInvoker manager)
    {
        lock (_lock)
        {
            _current = ReferenceEquals(_current, manager) ? null : _current;
        }
    }

    /// <summary>Gets the manager of the current session. Waits for the next session if there is none.</summary>
    public Task<CallInvoker> GetAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            return _current is { } manager ? Task.FromResult(manager) : _next.Task.WaitAsync(cancellationToken);
        }
    }

    private static TaskCompletionSource<CallInvoker> NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
